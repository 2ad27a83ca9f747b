/**
 * What XREAD and XREADGROUP do, now or when they are woken: all keys, groups and ids are checked, then each stream
 * that has entries is given. `$` means the last id of the moment at which the command came.
 */
import { mayGrow, mayHoldKeys, replyIsLost, roomToGrow } from '#node/commands/memory-limits.ts';
import { HIGHEST, StreamId } from '#node/data/stream/id.ts';
import type { BlockedCommand, KeyChanges } from '#node/commands/blocked-command.ts';
import type { CommandContext } from '#node/commands/spec.ts';
import { ERRORS } from '#node/resp/errors.ts';
import { mostMoved, useConsumer } from './consumers.ts';
import { isCharacter, readId, replyId } from './id-argument.ts';
import { ReadOptions } from './read-options.ts';
import { findGroup, findStream, replyEntry, replyFromHere } from './replies.ts';

const DOLLAR = 0x24;
const GREATER = 0x3e;
/** More ids than so many are not kept for the next command. */
const KEPT_IDS = 16;
/** Memory of an entry in the pending lists of its group and its consumer. */
const PENDING_ENTRY_BYTES = 96;

const from = new StreamId();
const pendingId = new StreamId();

/** The one for the next command: it is used again unless that one blocks. */
let spare: StreamReader | undefined;

/** XREAD or, `forGroup`, XREADGROUP. */
export function readStreams(context: CommandContext, forGroup: boolean): void {
  const reader = spare ?? new StreamReader();
  spare = reader;
  const { options } = reader;
  if (!options.read(context, forGroup)) return;
  if (!mayHoldKeys(context, options.streamCount)) return;
  reader.begin();
  if (reader.tryAnswer(context)) return;
  if (options.timeoutMs < 0 || !context.session.mayBlock) {
    reader.giveUp(context);
    return;
  }
  spare = undefined;
  context.session.block(reader, options.timeoutMs);
}

export class StreamReader implements BlockedCommand {
  readonly options = new ReadOptions();
  /** After which id each stream is read. */
  #after: StreamId[] = [];
  /** What `$` stands for is known. */
  #begun = false;

  /** The options are those of another command. */
  begin(): void {
    this.#begun = false;
    const { streamCount } = this.options;
    if (this.#after.length > KEPT_IDS) this.#after = [];
    while (this.#after.length < streamCount) this.#after.push(new StreamId());
  }

  get awaits(): KeyChanges {
    const { keysAt, streamCount, groupAt } = this.options;
    return { from: keysAt, end: keysAt + streamCount, type: 'stream', orLost: groupAt > 0 };
  }

  tryAnswer(context: CommandContext): boolean {
    const { reply } = context;
    const { streamCount } = this.options;
    for (let i = 0; i < streamCount; i++) if (!this.#check(context, i)) return true;
    if (this.options.groupAt > 0 && !mayGrow(context)) return true;
    this.#begun = true;
    const at = reply.beginArray();
    let given = 0;
    for (let i = 0; i < streamCount; i++) if (this.#give(context, i)) given++;
    if (given === 0) return false;
    if (reply.protocol === 3) reply.endMap(at, given);
    else reply.endArray(at, given);
    return true;
  }

  giveUp({ reply }: CommandContext): void {
    reply.nullArray();
  }

  /**
   * Reads the id for stream `i`, whose key and group must be right; false, with the error written, when something is
   * not.
   */
  #check(context: CommandContext, i: number): boolean {
    const { args, given, keyspace, reply } = context;
    const { groupAt, keysAt, streamCount } = this.options;
    const found = findStream(context, keysAt + i);
    if (found === 'refused') return false;
    if (groupAt > 0 && (found === 'none' || !findGroup(context, groupAt))) {
      reply.error(ERRORS.noGroupToRead(given.text(keysAt + i), args.text(groupAt)));
      return false;
    }
    const idAt = keysAt + streamCount + i;
    const after = this.#after[i];
    if (isCharacter(args, idAt, DOLLAR)) {
      if (groupAt > 0) return refuse(context, ERRORS.lastIdInGroup);
      if (this.#begun) return true;
      if (found === 'found') after.copyFrom(keyspace.streams.lastId);
      else after.setLowest();
      return true;
    }
    if (!isCharacter(args, idAt, GREATER)) return readId(context, idAt, after);
    if (groupAt === 0) return refuse(context, ERRORS.newEntriesWithoutGroup);
    // as in Redis, where the highest id means the same
    after.setHighest();
    return true;
  }

  /** Writes the entries of stream `i`; false, and nothing, when it has none to give. */
  #give(context: CommandContext, i: number): boolean {
    const { keyspace } = context;
    const { groupAt, keysAt, most } = this.options;
    if (findStream(context, keysAt + i) === 'none') return false;
    from.copyFrom(this.#after[i]);
    if (groupAt > 0) {
      findGroup(context, groupAt);
      useConsumer(context, keysAt + i, groupAt + 1);
      if (from.compare(HIGHEST) !== 0) {
        this.#givePending(context, i);
        return true;
      }
      from.copyFrom(keyspace.streamGroups.lastDeliveredId);
    }
    if (!from.increment()) return false;
    if (!keyspace.streams.seek(from)) return false;
    beginStream(context, keysAt + i);
    const count = replyFromHere(
      context,
      HIGHEST,
      groupAt > 0 ? Math.min(most, mostDelivered(context)) : most,
    );
    if (groupAt > 0 && !replyIsLost(context)) this.#deliver(context, i, count);
    return true;
  }

  #deliver({ args, keyspace }: CommandContext, i: number, count: number): void {
    const keyAt = this.options.keysAt + i;
    const [start, end] = [args.start(keyAt), args.end(keyAt)];
    const { acknowledged } = this.options;
    keyspace.streamGroups.deliver(args.bytes, start, end, count, acknowledged, keyspace.nowMs);
  }

  /** Gives the consumer once more what it has pending after `from`. */
  #givePending(context: CommandContext, i: number): void {
    const { args, keyspace, reply } = context;
    const { groupAt, keysAt } = this.options;
    const most = Math.min(this.options.most, mostMoved(context, keysAt + i, groupAt));
    const { streams, streamGroups: groups, nowMs } = keyspace;
    const [start, end] = [args.start(keysAt + i), args.end(keysAt + i)];
    beginStream(context, keysAt + i);
    const at = reply.beginArray();
    let count = 0;
    while (count < most && from.increment() && groups.seekPending(from, true)) {
      count++;
      pendingId.copyFrom(groups.pendingId);
      from.copyFrom(pendingId);
      if (streams.find(pendingId)) {
        replyEntry(context);
        // it has got nothing new
        const { activeAtMs } = groups;
        groups.give(args.bytes, start, end, pendingId, nowMs, groups.deliveryCount + 1);
        groups.servedConsumer(activeAtMs);
      } else {
        // deleted meanwhile
        reply.array(2);
        replyId(reply, pendingId);
        reply.nullArray();
      }
    }
    reply.endArray(at, count);
  }
}

/** How many more entries may become pending before the keyspace exceeds its budget. The next read gets the rest. */
function mostDelivered(context: CommandContext): number {
  return Math.max(1, Math.floor(roomToGrow(context) / PENDING_ENTRY_BYTES));
}

/** The name of the stream of argument `keyAt`, whose entries follow. */
function beginStream({ given, reply }: CommandContext, keyAt: number): void {
  if (reply.protocol === 2) reply.array(2);
  reply.bulk(given.bytes, given.start(keyAt), given.end(keyAt));
}

function refuse({ reply }: CommandContext, error: string): false {
  reply.error(error);
  return false;
}
