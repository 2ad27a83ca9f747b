/**
 * Checks rules W1 and W2 from outside: all data that a reply depends on must be committed when the reply is sent. It
 * tracks the dependencies itself, without the member's own records (hazards, batch numbers, pending replies).
 *
 * A primary's effects form one byte stream. Parsing it gives the stream offset of the last change to each key. The
 * entries proposed to Raft map each offset to a log index. A reply depends on the offsets of all keys that its command
 * names, taken after the command has run.
 *
 * It also checks rule W4 at its source: no batch closes while a transaction or a script runs.
 */
import type { ByteWriter } from '#base/bytes.ts';
import { latin1 } from '#base/bytes.ts';
import { clientNameOf } from '#storage/keyspace/databases.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { EffectReader } from '#storage/keyspace/effects/reader.ts';
import { rule } from '#node/raft/testing/rules.ts';
import type { Member } from '#node/shard/member.ts';
import {
  effectsFlags,
  EFFECTS_HEADER_BYTES,
  KIND_EFFECTS,
  LAST_PART,
} from '#storage/feed/payload.ts';
import type { Checks } from './checks.ts';
import type { SimConnection } from './clients/client.ts';
import type { SimMember } from './parts/member.ts';

/** Marks a reply without dependencies, because its command was refused before the keyspace was read. */
const NOTHING = -1;

/** Commands that name no key and read or change all of them. */
const WHOLE = new Set(['DBSIZE', 'FLUSHALL', 'KEYS', 'SCAN', 'RANDOMKEY', 'FLUSHDB']);
const UNITS = new Set(['EXEC', 'EVAL']);
const ENDS_WATCH = new Set(['EXEC', 'DISCARD', 'UNWATCH']);
/** Commands whose arguments are all keys. */
const MANY = new Set(['DEL', 'UNLINK', 'EXISTS', 'MGET', 'TOUCH', 'WATCH']);

/** The effect stream of one primary in one term. */
class Stream {
  /** The bytes of the stream that are in closed batches. */
  closed = 0;
  /** The value of `closed` when the last execution unit began. */
  closedBeforeUnit = 0;
  /** The bytes of the open batch that have been parsed. */
  read = 0;
  /** The offset of the last change to each key. */
  readonly changed = new Map<string, number>();
  /** The offset of the last change that affected all keys. */
  changedAll = 0;
  /** The offset of the last change to any key. */
  newest = 0;
  /** The entries that complete an execution unit, with their end offsets, in ascending order. */
  readonly entries: { readonly end: number; readonly index: number; readonly term: number }[] = [];
  /** The bytes that were proposed to Raft. */
  proposed = 0;

  /** Parses the effects recorded since the last call. */
  follow(effects: ByteWriter): void {
    const effect = new EffectReader();
    for (effect.open(effects.bytes, this.read, effects.length); effect.next();) {
      const { op, bytes, keyStart, keyEnd, end } = effect;
      const hasKey = op !== EFFECT.flushAll && op !== EFFECT.dropSlot;
      this.#note(hasKey ? nameOf(bytes, keyStart, keyEnd) : null, end);
      if (op !== EFFECT.rename && op !== EFFECT.copy) continue;
      effect.openOperands();
      effect.readBytes();
      this.#note(nameOf(bytes, effect.valueStart, effect.valueEnd), end);
    }
    this.read = effects.length;
  }

  #note(key: string | null, at: number): void {
    this.newest = this.closed + at;
    if (key === null) this.changedAll = this.newest;
    else this.changed.set(key, this.newest);
  }

  /** Returns the offset that a command on `keys` depends on. Null means all keys. */
  of(keys: readonly string[] | null): number {
    if (keys === null) return this.newest;
    let position = this.changedAll;
    for (const key of keys) position = Math.max(position, this.changed.get(key) ?? 0);
    return position;
  }
}

export class Taint {
  readonly #checks: Checks;
  readonly #readsByLog: boolean;
  /** The stream of each primary's current term. */
  readonly #streams = new Map<SimMember, Stream>();
  /** True while a command runs on the keyspace and its reply is not finished. */
  #running = false;
  /** The number of checked replies that had a dependency. */
  checked = 0;

  constructor(checks: Checks, readsByLog: boolean) {
    this.#checks = checks;
    this.#readsByLog = readsByLog;
  }

  /** Wraps the member's methods that effects and execution units pass through. */
  watch(node: SimMember, member: Member): void {
    const { batches, raft, host } = member;
    const close = batches.close.bind(batches);
    batches.close = (proposer, effects, shardTimeMs, nowMs) => {
      const stream = this.#streams.get(node);
      stream?.follow(effects);
      const { length } = effects;
      const closed = close(proposer, effects, shardTimeMs, nowMs);
      if (closed && stream !== undefined) {
        stream.closed += length;
        stream.read = 0;
      }
      return closed;
    };
    const propose = raft.propose.bind(raft);
    raft.propose = (kind, payload, nowMs) => {
      const index = propose(kind, payload, nowMs);
      const stream = this.#streams.get(node);
      if (index === 0 || kind !== KIND_EFFECTS || stream === undefined) return index;
      stream.proposed += payload.length - EFFECTS_HEADER_BYTES;
      const flags = effectsFlags(payload);
      if ((flags & LAST_PART) !== 0) {
        stream.entries.push({ end: stream.proposed, index, term: raft.term });
      }
      return index;
    };
    const beginUnit = host.beginUnit.bind(host);
    host.beginUnit = () => {
      this.#running = true;
      beginUnit();
      const stream = this.#streams.get(node);
      if (stream !== undefined) stream.closedBeforeUnit = stream.closed;
    };
    const endUnit = host.endUnit.bind(host);
    host.endUnit = (awaited) => {
      // The execution unit may have ended without a reply, if a blocked command was retried and keeps waiting.
      this.#running = false;
      endUnit(awaited);
    };
  }

  /** Starts a new stream when the member becomes the primary. */
  serves(node: SimMember): void {
    this.#streams.set(node, new Stream());
  }

  /** Tracks the dependencies of a connection's replies, and checks them when each reply is sent. */
  connected(node: SimMember, member: Member, connection: SimConnection, readOnly: boolean): void {
    const session = member.host.sessions.get(connection.id);
    if (session === undefined) return;
    const { output } = session;
    /** The offsets that the finished but unsent replies depend on. */
    const offsets: number[] = [];
    const streams: (Stream | undefined)[] = [];
    /** The last log index at the time each of those replies was finished. */
    const logEnds: number[] = [];
    /** The newest stream offset after each command ran. */
    const ranAt: number[] = [];
    let finished = 0;
    const finish = output.finish.bind(output);
    output.finish = (from, index) => {
      const { writer } = output;
      const outcome = outcomeOf(writer.bytes, from);
      // A script command that was refused with OOM did not read its key.
      const wasRefused =
        connection.sent[finished]?.[0] === 'EVAL' &&
        latin1(writer.bytes, from, writer.length).includes('\r\n-OOM');
      finish(from, index);
      let at = NOTHING;
      const stream = this.#streams.get(node);
      const hasRunUnit = outcome === 'other' && UNITS.has(connection.sent[finished]?.[0]);
      if (hasRunUnit && stream !== undefined && member.state === 'primary') {
        const isWhole = stream.closed === stream.closedBeforeUnit;
        rule(isWhole, 'W4 an execution unit is logged in one batch', () => [
          node.name,
          connection.sent[finished],
        ]);
      }
      if (this.#running && stream !== undefined && member.state === 'primary') {
        stream.follow(member.keyspace.effects);
        at =
          outcome === 'null' && connection.sent[finished][0] === 'EXEC'
            ? aborted(stream, connection.sent, ranAt)
            : stream.of(keysOf(connection.sent, finished, outcome));
        if (wasRefused) at = 0;
      }
      ranAt.push(stream?.newest ?? 0);
      this.#running = false;
      finished++;
      offsets.push(at);
      streams.push(stream);
      logEnds.push(member.raft.lastIndex);
    };
    connection.onLeaving = (ordinal) => {
      const at = offsets.shift() ?? NOTHING;
      const stream = streams.shift();
      const logEnd = logEnds.shift() ?? 0;
      if (at === NOTHING || readOnly) return;
      this.#checks.answering(node, member);
      const asked = !this.#readsByLog || member.raft.commitIndex > logEnd;
      rule(asked, 'W5 with reads: log an entry after the command is committed', () => node.name);
      if (at === 0 || stream === undefined) return;
      this.checked++;
      const entry = stream.entries.find(({ end }) => end >= at);
      const { raft } = member;
      const committed =
        entry !== undefined &&
        entry.index <= raft.commitIndex &&
        this.#checks.isCommitted(entry.index, entry.term);
      rule(committed, 'W1, W2 a reply is sent only after its dependencies are committed', () => [
        node.name,
        connection.sent.slice(Math.max(0, ordinal - 5), ordinal + 1),
        entry,
        raft.commitIndex,
      ]);
    };
  }
}

/** Classifies the reply that starts at `from` as an error, a null array or anything else. */
function outcomeOf(bytes: Uint8Array, from: number): 'error' | 'null' | 'other' {
  const type = String.fromCharCode(bytes[from]);
  if (type === '-') return 'error';
  return type === '*' && bytes[from + 1] === MINUS ? 'null' : 'other';
}

const MINUS = 0x2d;

/**
 * Returns the offset that an aborted EXEC depends on. The EXEC is the command after those in `ranAt`. It is unknown
 * which changed key the member checked, so this uses the earliest change to a watched key.
 */
function aborted(
  stream: Stream,
  sent: readonly (readonly string[])[],
  ranAt: readonly number[],
): number {
  let least = Infinity;
  for (let i = ranAt.length - 1; i >= 0 && !ENDS_WATCH.has(sent[i][0]); i--) {
    if (sent[i][0] !== 'WATCH') continue;
    for (const key of sent[i].slice(1)) {
      const position = stream.of([key]);
      if (position > ranAt[i]) least = Math.min(least, position);
    }
  }
  return least === Infinity ? 0 : least;
}

/**
 * Returns the keys that command `at` of a connection depends on, or null for all keys. An EXEC that ran depends on the
 * watched keys and on the keys of the queued commands.
 */
function keysOf(
  sent: readonly (readonly string[])[],
  at: number,
  outcome: 'error' | 'null' | 'other',
): readonly string[] | null {
  const [name] = sent[at];
  if (name !== 'EXEC') return keysOfCommand(sent[at]);
  const keys: string[] = [];
  if (outcome === 'error') return keys;
  let queued = true;
  for (let i = at - 1; i >= 0; i--) {
    const words = sent[i];
    if (ENDS_WATCH.has(words[0])) break;
    if (words[0] === 'MULTI') queued = false;
    else if (queued || words[0] === 'WATCH') {
      const named = keysOfCommand(words);
      if (named === null) return null;
      keys.push(...named);
    }
  }
  return keys;
}

function keysOfCommand(words: readonly string[]): readonly string[] | null {
  if (WHOLE.has(words[0])) return null;
  if (words[0].startsWith('EVAL')) return words.slice(3, 3 + Number(words[2]));
  return MANY.has(words[0]) ? words.slice(1) : words.slice(1, 2);
}

function nameOf(bytes: Uint8Array, start: number, end: number): string {
  const text = latin1(bytes, start, end);
  // All clients use the same database.
  return clientNameOf(text) ?? text;
}
