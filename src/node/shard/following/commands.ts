/** Runs the commands of a Redis replication stream, with the newest command table whatever the engine version. */
import { latin1 } from '#base/bytes.ts';
import { quote } from '#base/printable.ts';
import { type CommandEntry, CommandIndex } from '#engine/commands/command-index.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { FollowingRefusal } from '#storage/following/refusals.ts';
import { malformedUnit } from '#storage/following/unit.ts';
import { DATABASE_COUNT, hasPrefix } from '#storage/keyspace/databases.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { RequestDecoder } from '#protocol/resp/decoder.ts';
import { ERRORS, MEMORY_ERRORS } from '#protocol/resp/errors.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import { PREFETCH_EVERY, prefetchKeys } from '#node/session/prefetch.ts';
import { ReplicationSession } from '#node/session/replication-session.ts';
import { keyBytesInEffects } from '#node/session/transaction.ts';
import type { FollowingHost } from '#node/shard/clients/serving-view.ts';
import { withOptionsFirst } from './field-options.ts';
import { checkGrowth, writeTooLarge } from './limits.ts';

const MINUS = 0x2d;
const MAX_NAME_LENGTH = 64;
const MAX_ERROR_BYTES = 300;
const SHOWN_KEYS = 3;

export class ReplicatedCommands {
  readonly #host: FollowingHost;
  readonly #table = new CommandIndex(admittedCommands(false, '7.3'));
  readonly #session: ReplicationSession;
  readonly #reply = new ReplyWriter();
  readonly #keys = new KeyPositions();

  constructor(host: FollowingHost) {
    this.#host = host;
    this.#session = new ReplicationSession(host);
  }

  /** Throws a FollowingRefusal at the first command that fails. */
  run(database: number, bytes: Uint8Array): void {
    const { keyspace, clusterMode } = this.#host;
    if (database >= (clusterMode ? 1 : DATABASE_COUNT)) {
      throw new FollowingRefusal('UnitRefused', `the target has no database ${database}`);
    }
    this.#session.select(database);
    const decoder = new RequestDecoder();
    decoder.feed(bytes, 0, bytes.length);
    try {
      for (let count = 0; decoder.hasUnparsedInput; count++) {
        if (count % PREFETCH_EVERY === 0) prefetchKeys(decoder, keyspace);
        if (decoder.next() !== 'command') throw malformedUnit();
        this.#runOne(decoder.args);
      }
    } finally {
      keyspace.endPrefetch();
    }
  }

  #runOne(args: Arguments): void {
    const host = this.#host;
    const reply = this.#reply;
    const entry = this.#find(args);
    this.#checkKeys(entry, args);
    if (keyBytesInEffects(entry, args, host.formatLevel) > host.limits.writeBytes)
      throw writeTooLarge(host);
    reply.clear();
    this.#session.exceededLimits = false;
    host.runner.runReplicated(this.#session, entry, withOptionsFirst(entry, args), reply);
    if (reply.length > 0 && reply.bytes[0] === MINUS) throw this.#failure(entry, args);
    checkGrowth(host);
  }

  #find(args: Arguments): CommandEntry {
    const found = this.#table.find(args);
    const hasSubcommand = found !== undefined && found.subcommands.length > 0 && args.count > 1;
    const entry = hasSubcommand ? found.subcommand(args) : found;
    if (entry === undefined) throw refusal(args, 'unknown command');
    // Redis propagates PFCOUNT if it has updated the cached count.
    const changesData = entry.isWrite ? entry.spec.group !== 'search' : entry.name === 'pfcount';
    if (!changesData) throw refusal(args, 'the command cannot be replicated');
    if (!entry.allowsCount(args.count)) throw refusal(args, 'wrong number of arguments');
    return entry;
  }

  #checkKeys({ keyAt, hasKeys, spec }: CommandEntry, args: Arguments): void {
    const keys = this.#keys;
    if (keyAt > 0) this.#checkKey(args, keyAt);
    else if (hasKeys && extractKeys(spec, args, keys)) {
      for (let k = 0; k < keys.count; k++) this.#checkKey(args, keys.positions[k]);
    }
  }

  #checkKey(args: Arguments, at: number): void {
    const host = this.#host;
    const start = args.start(at);
    const end = args.end(at);
    if (hasPrefix(args.bytes, start, end)) throw refusal(args, 'a key has a reserved prefix', [at]);
    if (end - start > host.limits.keyBytes)
      throw new FollowingRefusal('TooLarge', MEMORY_ERRORS.keyName(host.limits.keyBytes));
    if (host.clusterMode && !host.owns(host.keyspace.slotOf(args.bytes, start, end))) {
      throw refusal(args, 'a key belongs to another target shard', [at]);
    }
  }

  #failure({ hasKeys, spec }: CommandEntry, args: Arguments): FollowingRefusal {
    const { bytes, length } = this.#reply;
    const error = latin1(bytes, 1, Math.min(length - 2, MAX_ERROR_BYTES));
    if (error.startsWith('OOM')) return new FollowingRefusal('OutOfMemory', error);
    if (this.#session.exceededLimits) return writeTooLarge(this.#host);
    if (this.#limitErrors().includes(error)) return new FollowingRefusal('TooLarge', error);
    const keys = this.#keys;
    const count = hasKeys && extractKeys(spec, args, keys) ? Math.min(keys.count, SHOWN_KEYS) : 0;
    const positions = Array.from({ length: count }, (_, k) => keys.positions[k]);
    // The message reaches the cluster's status, so it must not quote a value.
    return refusal(args, error.replace(/'.*/s, '…'), positions);
  }

  /** The errors that a member with higher limits does not return. */
  #limitErrors(): string[] {
    const { bulkBytes, queryBufferBytes, replyBytes } = this.#session.limits;
    return [
      ERRORS.stringTooLong,
      ERRORS.resultTooLarge,
      ERRORS.tooManyForKey,
      MEMORY_ERRORS.string(bulkBytes),
      MEMORY_ERRORS.keys(queryBufferBytes),
      MEMORY_ERRORS.reply(replyBytes),
    ];
  }
}

function refusal(
  args: Arguments,
  reason: string,
  keysAt: readonly number[] = [],
): FollowingRefusal {
  const keys = keysAt.map((at) => ` ${quote(args.latin1(at))}`);
  const name = args.text(0).slice(0, MAX_NAME_LENGTH).toUpperCase();
  return new FollowingRefusal('UnitRefused', `cannot apply ${name}${keys.join('')}: ${reason}`);
}
