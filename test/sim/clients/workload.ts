/**
 * The simulator's main client workload. Each client sends bursts of commands to the member that it takes for the
 * primary, records the replies, and reconnects after a failure. If the connection closes or the reply times out, the
 * operation's outcome is unknown.
 *
 * Keys are grouped by hash tag. Each tag is used only for a short time, which keeps its history short; one tag is used
 * for the whole run. At the end all keys are read.
 */
import type { Prng } from '#base/prng.ts';
import { rule } from '#node/raft/testing/rules.ts';
import { type Answer, CommandModel, type CommandOperation, READS } from '../../history/commands.ts';
import { checkLinearizable } from '../../history/linear.ts';
import type { SimShard } from '../parts/shard.ts';
import { movedTo, type Reply, ReplyError, type SimConnection } from './client.ts';

/** How long a client waits for an answer. */
export const REPLY_TIMEOUT_MS = 500;
/** The interval at which a new tag comes into use, and the number of tags in use at a time. */
const TAG_MS = 300;
const TAGS = 2;
const MAX_STEPS = 300_000;
/** The probability that a client runs a compare-and-set with WATCH. */
const WATCH_CHANCE = 0.08;

const KEYS = ['s', 'n', 'l', 'u', 'h'] as const;
type KeyName = (typeof KEYS)[number];
const TRANSACTION_KEYS: readonly (readonly KeyName[])[] = [
  ['s', 'u'],
  ['n', 'l'],
  ['h', 'h'],
];

/**
 * A value with this suffix is padded beyond the size that a member saves for undo. Undoing it forces a keyspace
 * rebuild.
 */
const LONG = '~';
const LONG_LENGTH = 4200;

/** A script that runs the commands in its arguments, each preceded by its argument count, and replies as EXEC does. */
const RUN_ALL = `
local at, answers = 1, {}
while at <= #ARGV do
  local last = at + ARGV[at]
  answers[#answers + 1] = redis.pcall(unpack(ARGV, at + 1, last))
  at = last + 1
end
return answers`;

/** Matches errors that reject a command before it runs, so that it has no effect. */
const REFUSED =
  /^(?:MOVED|CLUSTERDOWN|LOADING|READONLY|OOM|TRYAGAIN|EXECABORT|ERR Protocol error: unauthenticated)\b/;

/** The result of a single command that was refused inside a script. EXEC refuses all of its commands instead. */
const OUT_OF_MEMORY = '!OOM';

/** One operation as its client sees it. */
interface Pending {
  readonly commands: readonly (readonly string[])[];
  /** The commands that were actually sent for the operation. Each gets one reply. */
  readonly sent: readonly (readonly string[])[];
  readonly start: number;
  readonly startMs: number;
}

type Recorded = { -readonly [K in keyof CommandOperation]: CommandOperation[K] };

export class History {
  /** The operations by hash tag. */
  readonly #operations = new Map<string, Recorded[]>();
  #order = 0;
  /** The number of acknowledged operations that contain a write. */
  acknowledged = 0;
  operations = 0;
  unknown = 0;

  /** Returns the next position in the order of all events. */
  next(): number {
    return ++this.#order;
  }

  /** Records an operation. If `answers` is undefined, the outcome is unknown. */
  record(
    pending: Pending,
    answers: readonly Answer[] | undefined,
    end: number,
    endMs: number,
  ): void {
    const reads = pending.commands.every(([name]) => READS.has(name));
    this.operations++;
    if (answers === undefined) this.unknown++;
    else if (!reads) this.acknowledged++;
    // An unanswered read gives no information.
    if (answers === undefined && reads) return;
    const tag = tagOf(pending.commands[0][1]);
    let operations = this.#operations.get(tag);
    if (operations === undefined) this.#operations.set(tag, (operations = []));
    const { commands, start, startMs } = pending;
    operations.push({ commands, answers, start, end, startMs, endMs });
  }

  get tags(): readonly string[] {
    return [...this.#operations.keys()];
  }

  /** Throws if the history is not linearizable. Returns the number of search steps. */
  check(slackMs: number): number {
    const model = new CommandModel(slackMs);
    let steps = 0;
    for (const all of this.#operations.values()) {
      for (const operations of parts(all)) {
        const result = checkLinearizable(model, operations, MAX_STEPS);
        steps += result.steps;
        rule(result.kind === 'linearizable', `linearizable (${result.kind})`, () =>
          explain(operations, result.kind === 'violated' ? result.longest : []),
        );
      }
    }
    return steps;
  }
}

/** Partitions the operations by key. Keys that any transaction uses together stay in one partition. */
function parts(operations: readonly CommandOperation[]): CommandOperation[][] {
  const parent = new Map<string, string>();
  const root = (key: string): string => {
    let at = key;
    for (let up = parent.get(at); up !== undefined; up = parent.get(at)) at = up;
    return at;
  };
  for (const { commands } of operations) {
    const first = root(commands[0][1]);
    for (const [, key] of commands) if (root(key) !== first) parent.set(root(key), first);
  }
  const found = new Map<string, CommandOperation[]>();
  for (const operation of operations) {
    const key = root(operation.commands[0][1]);
    const part = found.get(key);
    if (part === undefined) found.set(key, [operation]);
    else part.push(operation);
  }
  return [...found.values()];
}

/** Describes the operations around the point where the search got stuck. */
function explain(operations: readonly CommandOperation[], longest: readonly number[]): unknown {
  const placed = new Set(longest);
  const show = (op: CommandOperation): string =>
    `${op.startMs.toFixed(2)}..${op.endMs.toFixed(2)} ${op.commands
      .map((words) => words.join(' '))
      .join('; ')} → ${JSON.stringify(op.answers) ?? '?'}`;
  const stuck = operations
    .filter((op, at) => !placed.has(at) && op.end !== Infinity)
    .sort((a, b) => a.end - b.end)
    .slice(0, 4)
    .map(show);
  return { before: longest.slice(-6).map((at) => show(operations[at])), stuck };
}

export interface WorkloadOptions {
  readonly clients: number;
  /** The longest wait between two bursts of a client. */
  readonly thinkMs: number;
  /** The maximum number of operations in a burst. */
  readonly burst: number;
  /** The probability that an operation is a transaction. */
  readonly transactions: number;
  /** If true, every second transaction is sent as a script. */
  readonly scripts: boolean;
}

export class Workload {
  readonly history = new History();
  readonly #shard: SimShard;
  readonly #options: WorkloadOptions;
  readonly #startMs: number;
  running = true;
  /** No client sends anything before this time. */
  quietUntilMs = 0;
  #values = 0;
  #transactions = 0;

  constructor(shard: SimShard, options: WorkloadOptions) {
    this.#shard = shard;
    this.#options = options;
    this.#startMs = shard.world.nowMs;
    for (let i = 0; i < options.clients; i++) new Client(shard, this).begin();
  }

  get thinkMs(): number {
    return this.#options.thinkMs;
  }

  /** Returns a client's next burst, of at most `most` operations. */
  burst(most: number): Pending[] {
    const { random } = this.#shard.world;
    const count = 1 + random.below(Math.min(most, this.#options.burst));
    return Array.from({ length: count }, () => {
      const tag = this.#tag();
      const transaction = random.chance(this.#options.transactions);
      const size = transaction ? 1 + random.below(4) : 1;
      // Transactions use fixed groups of keys, so that the groups of a tag can be checked separately.
      const names = transaction ? TRANSACTION_KEYS[random.below(TRANSACTION_KEYS.length)] : KEYS;
      const commands = Array.from({ length: size }, () => this.#command(tag, names));
      return this.#pending(commands, transaction ? this.#asOne(commands) : commands);
    });
  }

  /** Wraps commands that share a tag in MULTI/EXEC or a script, so that they run as one execution unit. */
  #asOne(commands: Pending['commands']): Pending['sent'] {
    const isScript = this.#options.scripts && ++this.#transactions % 2 === 0;
    if (!isScript) return [['MULTI'], ...commands, ['EXEC']];
    const keys = [...new Set(commands.map(([, key]) => key))];
    const words = commands.map(lengthen).flatMap((line) => [String(line.length), ...line]);
    return [['EVAL', RUN_ALL, String(keys.length), ...keys, ...words]];
  }

  /** Returns a unique value. */
  value(): string {
    return `v${++this.#values}`;
  }

  /** Returns an operation that watches and reads a key. */
  watching(): Pending {
    const { random } = this.#shard.world;
    const key = `{${this.#tag()}}${KEYS[random.below(2)]}`;
    return this.#pending(
      [['GET', key]],
      [
        ['WATCH', key],
        ['GET', key],
      ],
    );
  }

  /** Returns an operation that sets a watched key if it still has the value `read`. */
  changing(key: string, read: string): Pending {
    const set = ['SET', key, this.value()];
    return this.#pending([['EXPECT', key, read], set], [['MULTI'], set, ['EXEC']]);
  }

  /** Operations that read all keys of a tag. */
  reading(tag: string): Pending[] {
    return KEYS.map((name) => {
      const key = `{${tag}}${name}`;
      const commands = [
        ['EXISTS', key],
        ['GET', key],
        ['LRANGE', key, '0', '-1'],
        ['SMEMBERS', key],
        ['HGET', key, 'f0'],
        ['HGET', key, 'f1'],
      ];
      return this.#pending(commands, [['MULTI'], ...commands, ['EXEC']]);
    });
  }

  #pending(commands: Pending['commands'], sent: Pending['sent']): Pending {
    const startMs = this.#shard.world.nowMs;
    return { commands, sent, start: this.history.next(), startMs };
  }

  #tag(): string {
    const { random, nowMs } = this.#shard.world;
    if (random.chance(0.04)) return 'old';
    return `t${Math.floor((nowMs - this.#startMs) / TAG_MS) + random.below(TAGS)}`;
  }

  #command(tag: string, names: readonly KeyName[]): readonly string[] {
    const { random } = this.#shard.world;
    const name = names[random.below(names.length)];
    const key = `{${tag}}${name}`;
    // Occasionally send a command for the wrong type.
    const type = random.chance(0.06) ? KEYS[random.below(KEYS.length)] : name;
    const dice = random.below(100);
    if (dice < 5) return ['DEL', key];
    if (dice < 10) return ['EXISTS', key];
    if (dice < 13) return ['PEXPIRE', key, String(5 + random.below(200))];
    if (dice < 17) return ['SET', key, this.value(), 'PX', String(5 + random.below(200))];
    if (dice < 27) return ['SETNX', key, this.value()];
    const [one, two] = [dice < 50, dice < 70];
    switch (type) {
      case 's':
        if (one) return ['SET', key, this.value()];
        if (two) return ['APPEND', key, this.value()];
        return dice < 76 ? ['SET', key, this.value(), 'NX'] : ['GET', key];
      case 'n':
        return two ? ['INCR', key] : ['GET', key];
      case 'l':
        if (one) return [random.chance(0.5) ? 'LPUSH' : 'RPUSH', key, this.value()];
        return two ? ['LPOP', key] : ['LRANGE', key, '0', '-1'];
      case 'h': {
        const field = `f${random.below(2)}`;
        if (!one) return [random.chance(0.3) ? 'HDEL' : 'HGET', key, field];
        return ['HSET', key, field, this.value() + (random.chance(0.25) ? LONG : '')];
      }
      default:
        if (one) return ['SADD', key, `m${random.below(6)}`];
        if (!two) return ['SMEMBERS', key];
        return random.chance(0.6) ? ['SPOP', key] : ['SREM', key, `m${random.below(6)}`];
    }
  }
}

class Client {
  readonly #shard: SimShard;
  readonly #workload: Workload;
  #connection: SimConnection | null = null;
  /** True if the last burst failed. The next one is then small, because its outcome may be unknown too. */
  #lastFailed = false;
  /** The member of the last redirect, or '' for any member. */
  #hint = '';

  constructor(shard: SimShard, workload: Workload) {
    this.#shard = shard;
    this.#workload = workload;
  }

  begin(): void {
    this.#after(this.#shard.world.between(0, 5));
  }

  #after(delayMs: number): void {
    this.#shard.world.after(delayMs, () => this.#step());
  }

  #step(): void {
    const { world } = this.#shard;
    if (!this.#workload.running) return;
    if (world.nowMs < this.#workload.quietUntilMs) {
      this.#after(this.#workload.quietUntilMs - world.nowMs);
      return;
    }
    const connection = this.#connected();
    if (connection === null) {
      this.#after(10);
      return;
    }
    if (world.random.chance(WATCH_CHANCE)) this.#compareAndSet(connection);
    else this.#sendBurst(connection, this.#workload.burst(this.#lastFailed ? 1 : Infinity));
  }

  #compareAndSet(connection: SimConnection): void {
    const reading = this.#workload.watching();
    this.#sendBurst(connection, [reading], ([answer]) => {
      const text = answer ?? '';
      if (typeof text !== 'string' || text.startsWith('!')) return false;
      // Defer this, to avoid reentering the member that is sending the reply.
      this.#shard.world.after(0, () => {
        const changing = this.#workload.changing(reading.commands[0][1], text);
        this.#sendBurst(connection, [changing]);
      });
      return true;
    });
  }

  /** @param then receives the replies after a success. If it returns false, the client continues with its next step. */
  #sendBurst(
    connection: SimConnection,
    burst: readonly Pending[],
    then: (answers: readonly Answer[]) => boolean = () => false,
  ): void {
    const { world } = this.#shard;
    sendBurst(this.#shard, connection, burst, this.#workload.history, (outcome) => {
      if (outcome.moved !== '') this.#hint = outcome.moved;
      this.#lastFailed = outcome.failed;
      if (outcome.failed) this.#connection = null;
      else if (then(outcome.answers)) return;
      this.#after(world.between(0, outcome.failed ? 15 : this.#workload.thinkMs));
    });
  }

  #connected(): SimConnection | null {
    if (this.#connection !== null && !this.#connection.closedByMember) return this.#connection;
    this.#connection = connectTo(this.#shard, this.#hint, this.#shard.world.random);
    if (this.#connection !== null) this.#hint = '';
    return this.#connection;
  }
}

/**
 * Connects to the data member `hint` if it is running, or else to any running data member. Returns null if there is
 * none.
 */
export function connectTo(shard: SimShard, hint: string, random: Prng): SimConnection | null {
  const nodes = shard.members.filter(({ member, kind }) => member && kind === 'data');
  if (nodes.length === 0) return null;
  return shard.connect(nodes.find(({ id }) => id === hint) ?? nodes[random.below(nodes.length)]);
}

export interface BurstOutcome {
  /** True if the connection must not be reused. */
  readonly failed: boolean;
  /** The memberId of a redirect, or '' if there was none. */
  readonly moved: string;
  /** The replies to the last answered operation. */
  readonly answers: readonly Answer[];
}

/** Sends all of `burst` in one write, records the replies, and calls `done` once. */
export function sendBurst(
  shard: SimShard,
  connection: SimConnection,
  burst: readonly Pending[],
  history: History,
  done: (outcome: BurstOutcome) => void,
): void {
  const { world } = shard;
  let at = 0;
  let replies: Reply[] = [];
  let failed = false;
  let moved = '';
  let over = false;
  let last: readonly Answer[] = [];
  const end = (): void => {
    if (over) return;
    over = true;
    for (; at < burst.length; at++) history.record(burst[at], undefined, Infinity, Infinity);
    done({ failed, moved, answers: last });
  };
  connection.onReply = (reply) => {
    if (over) return;
    replies.push(reply);
    const pending = burst[at];
    if (replies.length < pending.sent.length) return;
    const answers = answersOf(pending, replies);
    replies = [];
    at++;
    if (typeof answers === 'string') {
      failed = true;
      moved = movedTo(answers) || moved;
    } else if (answers.length > 0) {
      last = answers;
      const ran = answers.map((answer) => answer !== OUT_OF_MEMORY);
      const commands = pending.commands.filter((_, i) => ran[i]);
      if (commands.length > 0) {
        const given = answers.filter((_, i) => ran[i]);
        history.record({ ...pending, commands }, given, history.next(), world.nowMs);
      }
    }
    if (at === burst.length) end();
  };
  connection.onClosed = () => {
    failed = true;
    // The member closed the connection because MULTI or WATCH arrived while it was loading. No later command can have
    // run, so no outcome is unknown.
    const [first] = replies;
    const isTooEarly = first instanceof ReplyError && first.line.startsWith('LOADING');
    if (isTooEarly && replies.length === 1) at = burst.length;
    end();
  };
  world.after(REPLY_TIMEOUT_MS, () => {
    if (over) return;
    failed = true;
    end();
    connection.leave();
  });
  connection.commands(burst.flatMap(({ sent }) => sent).map(lengthen));
}

/**
 * Returns an operation's replies. For a transaction that WATCH aborted, returns an empty array. If the whole operation
 * was refused, returns the error line.
 */
function answersOf(pending: Pending, replies: readonly Reply[]): readonly Answer[] | string {
  const last = replies[replies.length - 1];
  if (last instanceof ReplyError && REFUSED.test(last.line)) return last.line;
  if (!['EXEC', 'EVAL'].includes(pending.sent[pending.sent.length - 1][0])) {
    return [answerOf(pending.commands[0], last)];
  }
  if (last === null) return [];
  rule(Array.isArray(last), 'an atomic unit replies with an array', () => [pending.sent, replies]);
  // EXPECT exists only in the model, and was not sent.
  const asked = pending.commands.filter(([name]) => name !== 'EXPECT');
  const expected = pending.commands.slice(asked.length).map(() => 'OK');
  return [...expected, ...last.map((reply, i) => answerOf(asked[i], reply))];
}

function answerOf(words: readonly string[], reply: Reply): Answer {
  if (reply instanceof ReplyError) return `!${reply.line.split(' ', 1)[0]}`;
  if (Array.isArray(reply)) {
    if (words[0] === 'SMEMBERS') return reply.map(String).sort();
    return reply.map((item) => answerOf(words, item));
  }
  if (typeof reply !== 'string' || reply.length < LONG_LENGTH) return reply;
  return reply.slice(0, reply.indexOf(LONG) + LONG.length);
}

function lengthen(words: readonly string[]): readonly string[] {
  if (words[0] !== 'HSET') return words;
  return words.map((word) => (word.endsWith(LONG) ? word.padEnd(LONG_LENGTH, LONG) : word));
}

function tagOf(key: string): string {
  return key.slice(1, key.indexOf('}'));
}
