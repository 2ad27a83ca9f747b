/** How much XADD and XTRIM take away from the head of a stream: MAXLEN, MINID, `~` and LIMIT. */
import { StreamId } from '#node/data/stream/id.ts';
import type { ArgumentDoc, CommandContext } from '#node/commands/spec.ts';
import type { Arguments } from '#node/resp/arguments.ts';
import { ERRORS } from '#node/resp/errors.ts';
import type { EntryId } from './entry-id.ts';
import { isCharacter, readId } from './id-argument.ts';

/** How much `~` takes away at most, where LIMIT does not say it: so many full nodes, and so many entries. */
const DEFAULT_NODES = 100;
const MOST_BY_DEFAULT = 1_000_000;
/** The same where a node may have any number of entries. */
const DEFAULT_LIMIT = 10_000;

const TILDE = 0x7e;
const EQUALS = 0x3d;

/** One is made and used again, so that XADD allocates nothing. */
export class Trimming {
  by: 'nothing' | 'length' | 'id' = 'nothing';
  /** Only whole nodes go (`~`). */
  approximate = false;
  /** At most so many entries go; 0 for no limit. */
  limit = 0;
  readonly #byLength = { maxLength: 0 };
  readonly #byId = { minId: new StreamId() };
  /** NOMKSTREAM */
  keyMustExist = false;
  #limitGiven = false;

  /**
   * Reads the options from argument 2 on, and with `entryId`, for XADD, the id that ends them: its index is returned.
   * -1 when something is wrong, and the error has been written.
   */
  read(context: CommandContext, entryId: EntryId | null): number {
    const { args, reply } = context;
    this.by = 'nothing';
    this.approximate = false;
    this.limit = 0;
    this.keyMustExist = false;
    this.#limitGiven = false;
    let at = 2;
    while (at < args.count) {
      const next = this.#readOption(context, at, entryId !== null);
      if (next < 0) return -1;
      if (next === at) break;
      at = next;
    }
    if (entryId !== null && at < args.count && !entryId.read(context, at)) return -1;
    const error = this.#complaint(entryId !== null);
    if (error === '') return at;
    reply.error(error);
    return -1;
  }

  /** Trims the stream of argument 1, which is there; returns how many entries are gone. */
  run({ args, keyspace }: CommandContext): number {
    if (this.by === 'nothing') return 0;
    const limit = this.by === 'length' ? this.#byLength : this.#byId;
    const hasDefault = this.approximate && !this.#limitGiven;
    const most = hasDefault ? defaultLimit(keyspace.limits.streamNodeMaxEntries) : this.limit;
    const { bytes } = args;
    return keyspace.streams.trim(bytes, args.start(1), args.end(1), limit, !this.approximate, most);
  }

  /** Reads the option at `at`: where the next one is, `at` itself for the id of XADD, or -1. */
  #readOption(context: CommandContext, at: number, adding: boolean): number {
    const { args, reply } = context;
    const hasMore = at + 1 < args.count;
    if (hasMore && args.equalsIgnoreCase(at, 'MAXLEN'))
      return this.#readThreshold(context, at, 'length');
    if (hasMore && args.equalsIgnoreCase(at, 'MINID'))
      return this.#readThreshold(context, at, 'id');
    if (hasMore && args.equalsIgnoreCase(at, 'LIMIT')) {
      const limit = readCount(context, at + 1, ERRORS.streamLimitNegative);
      if (limit < 0) return -1;
      this.limit = limit;
      this.#limitGiven = true;
      return at + 2;
    }
    if (!adding) {
      reply.error(ERRORS.syntax);
      return -1;
    }
    if (!args.equalsIgnoreCase(at, 'NOMKSTREAM')) return at;
    this.keyMustExist = true;
    return at + 1;
  }

  #readThreshold(context: CommandContext, optionAt: number, by: 'length' | 'id'): number {
    const { args, reply } = context;
    if (this.by !== 'nothing') {
      reply.error(ERRORS.twoTrimmings);
      return -1;
    }
    let at = optionAt + 1;
    this.approximate = false;
    if (at + 1 < args.count && isOperator(args, at)) {
      this.approximate = isCharacter(args, at, TILDE);
      at++;
    }
    if (by === 'length') {
      this.#byLength.maxLength = readCount(context, at, ERRORS.streamLengthNegative);
      if (this.#byLength.maxLength < 0) return -1;
    } else if (!readId(context, at, this.#byId.minId)) {
      return -1;
    }
    this.by = by;
    return at + 1;
  }

  /** What is wrong with all options together; '' for nothing. */
  #complaint(adding: boolean): string {
    if (this.by === 'nothing') {
      if (this.limit > 0) return ERRORS.limitWithoutTrimming;
      if (!adding) return ERRORS.trimmingMissing;
    }
    return this.#limitGiven && !this.approximate ? ERRORS.limitWithoutApproximation : '';
  }
}

/** @param nodeEntries most entries of a node, `stream-node-max-entries`; 0 for any number. */
function defaultLimit(nodeEntries: number): number {
  return Math.min(DEFAULT_NODES * nodeEntries || DEFAULT_LIMIT, MOST_BY_DEFAULT);
}

function isOperator(args: Arguments, i: number): boolean {
  return isCharacter(args, i, TILDE) || isCharacter(args, i, EQUALS);
}

/** Argument `i`, from 0 on; -1 when it is none, and the error has been written. */
function readCount({ args, reply }: CommandContext, i: number, negative: string): number {
  const count = args.clampedInteger(i);
  if (count !== undefined && count >= 0) return count;
  reply.error(count === undefined ? ERRORS.notInteger : negative);
  return -1;
}

/** As COMMAND DOCS describes it. */
export const TRIM_ARGUMENTS: readonly ArgumentDoc[] = [
  {
    name: 'strategy',
    type: 'oneof',
    arguments: [
      { name: 'maxlen', type: 'pure-token', token: 'MAXLEN' },
      { name: 'minid', since: '6.2.0', type: 'pure-token', token: 'MINID' },
    ],
  },
  {
    name: 'operator',
    type: 'oneof',
    flags: ['optional'],
    arguments: [
      { name: 'equal', type: 'pure-token', token: '=' },
      { name: 'approximately', type: 'pure-token', token: '~' },
    ],
  },
  { name: 'threshold', type: 'string' },
  { name: 'count', since: '6.2.0', type: 'integer', token: 'LIMIT', flags: ['optional'] },
];
