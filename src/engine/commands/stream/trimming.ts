/**
 * Parses and applies the trimming options of XADD and XTRIM (MAXLEN, MINID, `~`, LIMIT and the policy for pending
 * entries), which remove the oldest entries of a stream.
 */
import { pureToken } from '#engine/commands/define.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { POLICIES, type Policy } from './deletion.ts';
import type { EntryId } from './entry-id.ts';
import { isCharacter, readId } from './id-argument.ts';
import { PolicyTrim } from './policy-trim.ts';

/** Without LIMIT, `~` removes at most this many full nodes and at most `MAX_DEFAULT_LIMIT` entries. */
const DEFAULT_NODES = 100;
const MAX_DEFAULT_LIMIT = 1_000_000;
/** The default limit, in entries, if the number of entries per node is unlimited. */
const DEFAULT_LIMIT = 10_000;

const TILDE = 0x7e;
const EQUALS = 0x3d;

/** One instance is reused, so that XADD allocates nothing. */
export class Trimming {
  by: 'nothing' | 'length' | 'id' = 'nothing';
  /** `~`: only whole nodes are removed. */
  approximate = false;
  /** The maximum number of entries to remove. 0 means no limit. */
  limit = 0;
  readonly #byLength = { maxLength: 0 };
  readonly #byId = { minId: new StreamId() };
  /** NOMKSTREAM */
  keyMustExist = false;
  /** True if a followed primary sent IDMP or IDMPAUTO. */
  isIdempotent = false;
  #limitGiven = false;
  /** `=`, which a followed primary also sends in place of `~`. */
  #isExplicitlyExact = false;
  #policy: Policy | null = null;
  /** Null if the command does not accept KEEPREF, DELREF and ACKED. */
  readonly #byPolicy: PolicyTrim | null;

  constructor(acceptsPolicies: boolean) {
    this.#byPolicy = acceptsPolicies ? new PolicyTrim() : null;
  }

  /**
   * Parses the options starting at argument 2. For XADD, also parses the ID after them into `entryId` and returns its
   * index. Returns -1 after writing an error.
   */
  read(context: CommandContext, entryId: EntryId | null): number {
    const { args, reply } = context;
    this.by = 'nothing';
    this.approximate = false;
    this.limit = 0;
    this.keyMustExist = false;
    this.isIdempotent = false;
    this.#limitGiven = false;
    this.#policy = null;
    let at = 2;
    while (at < args.count) {
      const next = this.#readOption(context, at, entryId !== null);
      if (next < 0) return -1;
      if (next === at) break;
      at = next;
    }
    if (entryId !== null && at < args.count && !entryId.read(context, at)) return -1;
    const error = this.#isAmbiguous(context)
      ? ERRORS.ambiguousTrim
      : this.#findOptionError(entryId !== null);
    if (error === '') return at;
    reply.error(error);
    return -1;
  }

  /**
   * Checks that the open stream may be trimmed after `added` entries are appended. Writes an error and returns false
   * otherwise.
   */
  check(context: CommandContext, added: number): boolean {
    return this.#preparePolicy(context)?.check(context, added) ?? true;
  }

  /** Trims the open stream, whose key is argument 1, and returns the number of entries removed. */
  run(context: CommandContext): number {
    if (this.by === 'nothing') return 0;
    const byPolicy = this.#preparePolicy(context);
    if (byPolicy !== null) return byPolicy.run(context);
    const { args, keyspace } = context;
    const limit = this.by === 'length' ? this.#byLength : this.#byId;
    const most = this.#mostRemoved(context);
    const { bytes } = args;
    return keyspace.streams.trim(bytes, args.start(1), args.end(1), limit, !this.approximate, most);
  }

  #mostRemoved({ keyspace }: CommandContext): number {
    const hasDefault = this.approximate && !this.#limitGiven;
    return hasDefault ? defaultLimit(keyspace.limits.streamNodeMaxEntries) : this.limit;
  }

  /** Returns null unless the command trims with DELREF or ACKED. */
  #preparePolicy(context: CommandContext): PolicyTrim | null {
    const trim = this.#byPolicy;
    const policy = this.#policy;
    if (trim === null || policy === null || policy === 'KEEPREF' || this.by === 'nothing')
      return null;
    trim.keepsReferenced = policy === 'ACKED';
    trim.minId = this.by === 'id' ? this.#byId.minId : null;
    trim.maxLength = this.#byLength.maxLength;
    trim.limit = this.#mostRemoved(context);
    // A followed primary replaces `~` and its threshold with `=` and the length that it reached.
    trim.stopsAtNode = !(context.keyspace.isReplicating && this.#isExplicitlyExact);
    return trim;
  }

  /** Parses the first KEEPREF, DELREF or ACKED. Returns false for any other argument. */
  #readPolicy(args: Arguments, at: number): boolean {
    if (this.#byPolicy === null || this.#policy !== null) return false;
    for (const policy of POLICIES) if (args.equalsIgnoreCase(at, policy)) this.#policy = policy;
    return this.#policy !== null;
  }

  /** Parses an option that only a followed primary may send. Returns the number of its arguments, or 0. */
  #readReplicatedOption(args: Arguments, at: number): number {
    // The primary has made the threshold exact.
    if (args.equalsIgnoreCase(at, 'LIMIT')) return 2;
    const isAutomatic = args.equalsIgnoreCase(at, 'IDMPAUTO');
    if (isAutomatic || args.equalsIgnoreCase(at, 'IDMP')) {
      this.isIdempotent = true;
      return isAutomatic ? 2 : 3;
    }
    return 0;
  }

  /**
   * Parses the option at `at`. Returns the index of the next option, `at` itself if it is the ID of XADD, or -1 after
   * an error.
   */
  #readOption(context: CommandContext, at: number, adding: boolean): number {
    const { args, reply } = context;
    const consumed = context.keyspace.isReplicating ? this.#readReplicatedOption(args, at) : 0;
    if (consumed > 0) return at + consumed;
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
    if (this.#readPolicy(args, at)) return at + 1;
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
    this.#isExplicitlyExact = at > optionAt + 1 && !this.approximate;
    if (by === 'length') {
      this.#byLength.maxLength = readCount(context, at, ERRORS.streamLengthNegative);
      if (this.#byLength.maxLength < 0) return -1;
    } else if (!readId(context, at, this.#byId.minId)) {
      return -1;
    }
    this.by = by;
    return at + 1;
  }

  /**
   * Returns true if a followed primary may have removed more entries than this command states. With DELREF or ACKED,
   * Redis replaces `MINID ~` with `MINID =` and too low a threshold.
   */
  #isAmbiguous({ keyspace }: CommandContext): boolean {
    if (!keyspace.isReplicating || this.by !== 'id' || !this.#isExplicitlyExact) return false;
    return this.#policy === 'DELREF' || this.#policy === 'ACKED';
  }

  /** Returns the error for an invalid combination of options, or '' if there is none. */
  #findOptionError(adding: boolean): string {
    if (this.by === 'nothing') {
      if (this.limit > 0) return ERRORS.limitWithoutTrimming;
      if (!adding) return ERRORS.trimmingMissing;
    }
    return this.#limitGiven && !this.approximate ? ERRORS.limitWithoutApproximation : '';
  }
}

/** @param nodeEntries `stream-node-max-entries`, where 0 means unlimited. */
function defaultLimit(nodeEntries: number): number {
  return Math.min(DEFAULT_NODES * nodeEntries || DEFAULT_LIMIT, MAX_DEFAULT_LIMIT);
}

function isOperator(args: Arguments, i: number): boolean {
  return isCharacter(args, i, TILDE) || isCharacter(args, i, EQUALS);
}

/** Parses argument `i` as a non-negative integer. Writes an error and returns -1 if it is invalid. */
function readCount({ args, reply }: CommandContext, i: number, negative: string): number {
  const count = args.clampedInteger(i);
  if (count !== undefined && count >= 0) return count;
  reply.error(count === undefined ? ERRORS.notInteger : negative);
  return -1;
}

/** The trimming arguments, for COMMAND DOCS. */
export const TRIM_ARGUMENTS: readonly ArgumentDoc[] = [
  {
    name: 'strategy',
    type: 'oneof',
    arguments: [
      pureToken('MAXLEN'),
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
