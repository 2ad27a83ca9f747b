/** Runs the commands of a Redis replication stream, with the newest command table whatever the engine version. */
import { latin1 } from '#base/bytes.ts';
import { quote } from '#base/printable.ts';
import { type CommandEntry, CommandIndex } from '#engine/commands/command-index.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { FollowingRefusal } from '#storage/following/refusals.ts';
import { malformedUnit } from '#storage/following/unit.ts';
import { DATABASE_COUNT } from '#storage/keyspace/databases.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { RequestDecoder } from '#protocol/resp/decoder.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import {
  checkCommand,
  checkForm,
  errorOfFault,
  type Fault,
  findCommand,
} from '#node/session/admission/rules.ts';
import { errorCode } from '#node/session/checks.ts';
import { PREFETCH_EVERY, prefetchKeys } from '#node/session/prefetch.ts';
import { ReplicationSession } from '#node/session/replication-session.ts';
import type { FollowingHost } from '#node/shard/clients/serving-view.ts';
import { NEWEST_ENGINE_VERSION } from '#base/engine-version.ts';
import { withOptionsFirst } from './field-options.ts';
import { checkGrowth } from './limits.ts';

const MINUS = 0x2d;
const MAX_NAME_LENGTH = 64;
const MAX_ERROR_BYTES = 300;
const SHOWN_KEYS = 3;

export class ReplicatedCommands {
  readonly #host: FollowingHost;
  readonly #table = new CommandIndex(admittedCommands(false, NEWEST_ENGINE_VERSION));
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
    const entry = this.#admit(args);
    reply.clear();
    host.runner.runReplicated(this.#session, entry, withOptionsFirst(entry, args), reply);
    if (reply.length > 0 && reply.bytes[0] === MINUS) throw this.#failure(entry, args);
    checkGrowth(host);
  }

  /** Returns the command if it may run. The unit as a whole has already passed the write gate. */
  #admit(args: Arguments): CommandEntry {
    const host = this.#host;
    const entry = findCommand(this.#table, args);
    const form = entry === undefined ? null : checkForm(entry, args);
    if (entry === undefined || form === 'subcommand') throw refusal(args, 'unknown command');
    // Redis propagates PFCOUNT if it has updated the cached count.
    const changesData = entry.isWrite ? entry.spec.group !== 'search' : entry.name === 'pfcount';
    if (!changesData) throw refusal(args, 'the command cannot be replicated');
    if (form === 'arity') throw refusal(args, 'wrong number of arguments');
    const fault = checkCommand('replication', host, entry, args);
    if (fault !== null) throw this.#refusalOf(fault, entry, args);
    if (host.clusterMode) this.#checkSlots(entry, args);
    return entry;
  }

  #refusalOf(fault: Fault, entry: CommandEntry, args: Arguments): FollowingRefusal {
    if (fault === 'reservedKey') {
      return refusal(args, 'a key has a reserved prefix', this.#shownKeys(entry, args));
    }
    const code = fault === 'olderMembers' ? 'OlderMembers' : 'TooLarge';
    return new FollowingRefusal(code, errorOfFault(fault, this.#host.limits));
  }

  /** The source may have no slots, so a command can combine any keys of this shard. */
  #checkSlots({ keyAt, hasKeys, spec }: CommandEntry, args: Arguments): void {
    const keys = this.#keys;
    if (keyAt > 0) this.#checkSlot(args, keyAt);
    else if (hasKeys && extractKeys(spec, args, keys)) {
      for (let k = 0; k < keys.count; k++) this.#checkSlot(args, keys.positions[k]);
    }
  }

  #checkSlot(args: Arguments, at: number): void {
    const host = this.#host;
    if (host.owns(host.keyspace.slotOf(args.bytes, args.start(at), args.end(at)))) return;
    throw refusal(args, 'a key belongs to another target shard', [at]);
  }

  /** Returns the positions of the keys that a refusal names. */
  #shownKeys({ hasKeys, spec }: CommandEntry, args: Arguments): number[] {
    const keys = this.#keys;
    const count = hasKeys && extractKeys(spec, args, keys) ? Math.min(keys.count, SHOWN_KEYS) : 0;
    return Array.from({ length: count }, (_, k) => keys.positions[k]);
  }

  #failure(entry: CommandEntry, args: Arguments): FollowingRefusal {
    const { bytes, length, exceededLimit } = this.#reply;
    const error = latin1(bytes, 1, Math.min(length - 2, MAX_ERROR_BYTES));
    if (errorCode(bytes, 0) === 'OOM') return new FollowingRefusal('OutOfMemory', error);
    if (exceededLimit !== null) return new FollowingRefusal('TooLarge', error);
    // The message reaches the cluster's status, so it must not quote a value.
    return refusal(args, error.replace(/'.*/s, '…'), this.#shownKeys(entry, args));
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
