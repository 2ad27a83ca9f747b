/**
 * Prepares commands for data tiering. A client's command whose keys are cold is parked while they load, so that it does
 * not hold up other clients. It parks only once: if a value is cold again afterward, its lookup loads it synchronously.
 * A command or transaction that needs too many cold values is refused before it changes anything.
 */
import { ByteWriter } from '#base/bytes.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import type { KeyFlag, KeySpec } from '#engine/commands/spec.ts';
import type { ShardState } from '#node/session/host.ts';
import type { Transaction } from '#node/session/transaction.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import type { RequestDecoder } from '#protocol/resp/decoder.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MEMORY_ERRORS } from '#protocol/resp/memory-errors.ts';
import { DATABASE_COUNT, PREFIXES } from '#storage/keyspace/databases.ts';
import { LoadWaiter } from '#storage/keyspace/tier/read-ahead.ts';
import type { Tier } from '#storage/keyspace/tier/tier.ts';
import type { Waiter } from '#node/session/connection/waits.ts';

const COMMANDS_AHEAD = 16;
const RETRY_MS = 250;
/** Commands with several keys take turns once they are loading this share of the resident limit. */
const BULK_SHARE = 0.02;
/**
 * A transaction cannot pause, and it blocks on each value that has spilled again since its load. These limits keep that
 * time well below `max-stall-ms`.
 */
const MAX_TRANSACTION_BYTES = 128 * 2 ** 20;
export const MAX_TRANSACTION_KEYS = 20_000;
const NO_BYTES = new Uint8Array(0);

/** The loads that a session waits for. */
export interface ColdWait {
  /** The parked command, whose arguments are the same object at each retry. */
  readonly args: Arguments;
  readonly waiter: LoadWaiter;
}

export interface ColdClient extends Waiter {
  readonly database: number;
  readonly transaction: Transaction;
  readonly input: { readonly decoder: RequestDecoder };
  coldWait: ColdWait | null;
  /** Returns the arguments that the session keeps. */
  park(entry: CommandEntry, args: Arguments): Arguments;
}

type ColdKeysHost = Pick<ShardState, 'keyspace' | 'limits' | 'node' | 'waits'>;

export class ColdKeys<S extends ColdClient> {
  readonly #tier: Tier;
  readonly #host: ColdKeysHost;
  readonly #keys = new KeyPositions();
  readonly #storedName = new ByteWriter();
  readonly #ahead = new Arguments();
  readonly #name = new Arguments();
  /** The stubs that the current visit has counted. */
  readonly #counted = new Set<number>();
  #bulkBytes = 0;
  #retryAtMs = 0;

  constructor(tier: Tier, host: ColdKeysHost) {
    this.#tier = tier;
    this.#host = host;
  }

  /**
   * Repeats the admission of the parked commands now and then. If the disk stalls and another member takes over, they
   * are thus redirected.
   */
  tick(nowMs: number): void {
    if (nowMs < this.#retryAtMs) return;
    this.#retryAtMs = nowMs + RETRY_MS;
    this.#host.waits.release('tier');
    this.#host.waits.release('tier_queue');
  }

  /** Returns the error if the cold values of this command do not fit into memory now; otherwise null. */
  refusalOf(session: S, entry: CommandEntry, args: Arguments): string | null {
    const holdsTooMuch = this.#host.node.memory.holdsTooMuch();
    if (entry.keyAt > 0 && !this.#tier.refusesLoads && !holdsTooMuch) return null;
    const coldBytes = this.#visit(session, entry, args, null);
    return coldBytes > 0 && holdsTooMuch
      ? MEMORY_ERRORS.transaction
      : this.#refusal(entry, coldBytes);
  }

  /** Admits a client's command. Returns null if it may run now, and otherwise 'parked' or its error. */
  admit(session: S, entry: CommandEntry, args: Arguments): string | null {
    const wait = session.coldWait;
    const hasWaited = wait !== null && wait.args === args;
    if (hasWaited && wait.waiter.pending > 0) {
      session.park(entry, args);
      this.#host.waits.add(session, 'tier');
      return PARKED;
    }
    session.coldWait = null;
    const coldBytes = this.#visit(session, entry, args, null);
    if (coldBytes === 0) return null;
    const refusal = this.#refusal(entry, coldBytes);
    if (refusal !== null || hasWaited) return refusal;
    if (entry.keyAt > 0) return this.#load(session, entry, args, 0);
    if (this.#bulkBytes < this.#tier.limitBytes * BULK_SHARE)
      return this.#load(session, entry, args, coldBytes);
    // More reads would delay those of single keys, and their values would spill again before the command runs.
    session.park(entry, args);
    this.#host.waits.add(session, 'tier_queue');
    return PARKED;
  }

  #refusal(entry: CommandEntry, coldBytes: number): string | null {
    if (coldBytes === 0) return null;
    if (this.#tier.refusesLoads) return ERRORS.tierFull;
    if (entry.isExec) {
      if (this.#fitsTransaction(coldBytes)) return null;
      return MEMORY_ERRORS.coldTransaction(MAX_TRANSACTION_KEYS, this.#maxTransactionBytes);
    }
    const { overshootBytes } = this.#host.limits;
    // One value always fits. A script can pause, and values spill again between its commands.
    const isTooMuch = coldBytes > overshootBytes && entry.keyAt <= 0 && !entry.mayTouchAnyKey;
    return isTooMuch ? MEMORY_ERRORS.coldValues(overshootBytes) : null;
  }

  get #maxTransactionBytes(): number {
    return Math.min(this.#host.limits.overshootBytes, MAX_TRANSACTION_BYTES);
  }

  #fitsTransaction(coldBytes: number): boolean {
    return coldBytes <= this.#maxTransactionBytes && this.#counted.size <= MAX_TRANSACTION_KEYS;
  }

  #load(session: S, entry: CommandEntry, args: Arguments, bulkBytes: number): string | null {
    const waiter = new LoadWaiter(() => {
      this.#bulkBytes -= bulkBytes;
      // The queue goes first, or this session's next command would take its turn.
      if (bulkBytes > 0)
        this.#host.waits.release('tier_queue', this.#bulkBytes === 0 ? Infinity : 1);
      this.#host.waits.add(session, 'turn');
    });
    this.#visit(session, entry, args, waiter);
    if (waiter.pending === 0) return null;
    this.#bulkBytes += bulkBytes;
    session.coldWait = { args: session.park(entry, args), waiter };
    this.#host.waits.add(session, 'tier');
    this.#requestAhead(session);
    return PARKED;
  }

  /**
   * Returns the memory that the distinct cold keys of a command or transaction need, but stops counting above the
   * limit. With a waiter, it also requests them.
   */
  #visit(session: S, entry: CommandEntry, args: Arguments, waiter: LoadWaiter | null): number {
    // Clearing allocates, even if the set is empty.
    if (this.#counted.size > 0) this.#counted.clear();
    if (!entry.isExec) return this.#visitCommand(entry, args, session.database, waiter);
    const { transaction } = session;
    const { entries } = transaction;
    let { database } = session;
    let coldBytes = 0;
    for (let at = 0; at < entries.length && this.#fitsTransaction(coldBytes); at++) {
      const queued = transaction.argsAt(at);
      if (entries[at].fullName === 'select') database = selectedBy(queued) ?? database;
      coldBytes += this.#visitCommand(entries[at], queued, database, waiter);
    }
    return coldBytes;
  }

  #visitCommand(
    { hasKeys, keyAt, spec }: CommandEntry,
    args: Arguments,
    database: number,
    waiter: LoadWaiter | null,
  ): number {
    if (!hasKeys || spec.ignoresValues === true) return 0;
    if (keyAt > 0) {
      return readsValue(spec.keys[0], args) ? this.#visitKey(args, keyAt, database, waiter) : 0;
    }
    const keys = this.#keys;
    const { overshootBytes } = this.#host.limits;
    extractKeys(spec, args, keys);
    let coldBytes = 0;
    for (let k = 0; k < keys.count && coldBytes <= overshootBytes; k++) {
      if (!readsValue(keys.specs[k], args)) continue;
      coldBytes += this.#visitKey(args, keys.positions[k], database, waiter);
    }
    return coldBytes;
  }

  #visitKey(args: Arguments, at: number, database: number, waiter: LoadWaiter | null): number {
    const { databaseMap } = this.#host.keyspace;
    let { bytes } = args;
    let start = args.start(at);
    let end = args.end(at);
    if (database !== 0 || databaseMap.isStored) {
      const name = this.#storedName;
      name.clear();
      name.raw(PREFIXES[databaseMap.physicalDbOf(database)]);
      name.raw(bytes, start, end);
      ({ bytes, length: end } = name);
      start = 0;
    }
    const tier = this.#tier;
    const coldBytes =
      waiter === null
        ? tier.coldBytesOf(bytes, start, end)
        : tier.request(bytes, start, end, waiter);
    if (coldBytes === 0 || this.#counted.has(tier.lastStub)) return 0;
    this.#counted.add(tier.lastStub);
    return coldBytes;
  }

  /** Requests the first keys of the session's next commands, which would otherwise each wait in turn. */
  #requestAhead({ input, database }: S): void {
    if (!input.decoder.hasUnparsedInput) return;
    const { keyspace, node } = this.#host;
    const ahead = this.#ahead;
    const name = this.#name;
    const waiter = new LoadWaiter();
    keyspace.endPrefetch();
    input.decoder.firstKeysAhead(ahead, COMMANDS_AHEAD, true);
    for (let at = 0; at < ahead.count; at += 2) {
      name.reset(ahead.bytes);
      name.push(ahead.start(at), ahead.end(at));
      const entry = node.commands.find(name);
      if (entry === undefined || !entry.hasKeys || entry.spec.ignoresValues === true) continue;
      if (readsValue(entry.spec.keys[0], name)) this.#visitKey(ahead, at + 1, database, waiter);
    }
    // Drop the references so that the input can be garbage collected.
    ahead.reset(NO_BYTES);
    name.reset(NO_BYTES);
  }
}

export const PARKED = 'parked';

/** Returns the database of a SELECT; null if there is no such database. */
function selectedBy(args: Arguments): number | null {
  const database = args.clampedInteger(1) ?? -1;
  return database >= 0 && database < DATABASE_COUNT ? database : null;
}

/** False for a key that is only overwritten or deleted. A wrong answer costs time, but changes no result. */
function readsValue(spec: KeySpec, args: Arguments): boolean {
  const flags: readonly KeyFlag[] = spec.flagsFor === undefined ? spec.flags : spec.flagsFor(args);
  const [access] = flags;
  return access === 'RO' || access === 'RW';
}
