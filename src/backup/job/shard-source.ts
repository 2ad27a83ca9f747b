/**
 * Reads a shard's content for a backup: requests a snapshot, finds a member that has it, and downloads it. Members may
 * fail or restart in the meantime. The download uses the primary only if no other member has the file.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeClient } from '#clients/admin/client.ts';
import { NodeClientError } from '#clients/admin/errors.ts';
import type { MemberStatus, SnapshotFile } from '#protocol/admin/wire.ts';
import type { PartMemory } from '#protocol/backup/manifest.ts';
import { ADDRESS_UNITS } from '#protocol/config/address-unit.ts';
import type { ShardAccess } from '#protocol/backup/task.ts';
import { ByteReader } from '#base/bytes.ts';
import { parseSlotRange, type SlotRange } from '#base/slot.ts';
import { decodeSlots } from '#protocol/slots/descriptor.ts';
import type { SnapshotHead } from '#storage/snapshot/format.ts';
import { BackupJobError } from './errors.ts';
import { download, readHead, type SourceFile } from './snapshot-download.ts';

/** The backup fails if a shard does not respond, or none of its snapshots grows, for this long. */
const SNAPSHOT_TIMEOUT_MS = 300_000;
const FIRST_POLL_MS = 20;
const POLL_INTERVAL_MS = 250;
/** How long to wait for a replica to get a snapshot that only the primary has. */
const PRIMARY_LAST_MS = 3000;
/** The member with the lowest rank is the best source. */
const PRIMARY_RANK = 2;
const RANKS = { log: 0, replica: 1, primary: PRIMARY_RANK, unformed: PRIMARY_RANK } as const;

/** The admin API requests that a backup needs. */
export type SourceClient = Pick<
  NodeClient,
  'status' | 'checkpoint' | 'snapshots' | 'snapshotPiece' | 'close'
>;

export interface SourceState {
  /** The slots that the shard owns now. */
  readonly slots: readonly SlotRange[];
  /** True if a slot migration from or to the shard is running or requested. */
  readonly isMigrating: boolean;
  /** The memory usage of the shard's content, from the member that reports the most. */
  readonly memory: PartMemory;
}

interface Seen {
  readonly client: SourceClient;
  readonly status: MemberStatus;
}

interface Holder {
  readonly rank: number;
  readonly file: SourceFile;
}

function primaryOf(seen: readonly Seen[]): Seen | undefined {
  return seen
    .filter(({ status }) => status.role === 'primary')
    .toSorted((one, other) => other.status.term - one.status.term)
    .at(0);
}

function memoryOf(statuses: readonly MemberStatus[]): PartMemory {
  const largest = statuses.toSorted((one, other) => other.memoryBytes - one.memoryBytes).at(0);
  const { memoryBytes = 0, searchIndexBytes = 0 } = largest ?? {};
  const addressUnit = ADDRESS_UNITS.find((unit) => unit === largest?.addressUnit);
  return {
    memoryBytes,
    ...(searchIndexBytes > 0 && { searchIndexBytes }),
    ...(addressUnit !== undefined && { addressUnit }),
  };
}

export class ShardSource {
  readonly name: string;
  readonly #clients: readonly SourceClient[];
  /** The slots in the bootstrap record. The shard owns them until its log records a change. */
  #bootstrapSlots: readonly SlotRange[];
  /** The term in which a checkpoint was last requested. The request does not survive a failover. */
  #askedTerm = 0;
  /** The highest size of each member's running snapshots, separately for those that cover the awaited index. */
  readonly #runningBytes = new Map<string, number>();
  /** The last time at which one of those sizes rose. */
  #advancedMs = 0;

  constructor({ name, slots }: ShardAccess, clients: readonly SourceClient[]) {
    this.name = name;
    this.#bootstrapSlots = slots;
    this.#clients = clients;
  }

  /** Returns the shard's state according to the reachable members. */
  async observe(): Promise<SourceState> {
    const seen = await this.#pollMembers();
    const statuses = seen.map(({ status }) => status);
    const newest = statuses.toSorted((one, other) => other.term - one.term).at(0);
    const best = primaryOf(seen)?.status ?? newest;
    const moves = best?.moves ?? null;
    return {
      slots: joined((best?.slots ?? []).map(parseSlotRange)),
      isMigrating:
        moves !== null && (moves.moving !== null || moves.importing > 0 || moves.slotsToGo > 0),
      memory: memoryOf(statuses),
    };
  }

  /** Returns the slots of the snapshot with this header. The members' current slots may differ. */
  slotsIn({ ownership }: Pick<SnapshotHead, 'ownership'>): readonly SlotRange[] {
    if (ownership.length === 0) return joined(this.#bootstrapSlots);
    const ranges = decodeSlots(new ByteReader(ownership));
    return joined(ranges.map(({ first, last }) => [first, last]));
  }

  /** Waits for the start of a snapshot that covers `index`, and returns its slots. */
  async slotsAt(index: number): Promise<readonly SlotRange[]> {
    return await this.#retryUntilTimeout(async () => {
      const file = (await this.#look(index)).holders.at(0)?.file;
      try {
        return file === undefined ? null : this.slotsIn(await readHead(file));
      } catch (error) {
        if (error instanceof NodeClientError) return null;
        throw error;
      }
    });
  }

  /** Requests a snapshot. One that covers the returned index has every write that was acknowledged before the call. */
  async cut(): Promise<number> {
    return await this.#retryUntilTimeout(async () => {
      const primary = primaryOf(await this.#pollMembers());
      return primary === undefined ? null : await this.#requestCheckpoint(primary);
    });
  }

  /**
   * Waits for a snapshot file that covers `index`.
   * @param mayRun accepts a file that is still being created.
   */
  async find(index: number, mayRun: boolean): Promise<SourceFile> {
    let firstMs = Infinity;
    const stopWatching = this.#watch(index);
    return await this.#retryUntilTimeout(async () => {
      const { holders, hasReplica } = await this.#look(index);
      const best = holders.find(({ file }) => mayRun || !file.isRunning);
      if (best === undefined) return null;
      const nowMs = performance.now();
      firstMs = Math.min(firstMs, nowMs);
      const waits = best.rank === PRIMARY_RANK && hasReplica && nowMs - firstMs < PRIMARY_LAST_MS;
      return waits ? null : best.file;
    }).finally(stopWatching);
  }

  /** Like {@link download}, with a timeout. */
  async *read(file: SourceFile): AsyncIterable<Uint8Array> {
    const stopWatching = this.#watch(file.index);
    const startedMs = performance.now();
    try {
      yield* download(file, () => this.#checkTimeout(startedMs));
    } finally {
      stopWatching();
    }
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  /**
   * Keeps asking for a snapshot that covers `index`, so that the scans keep their pace, a new primary creates a
   * snapshot, and log members postpone their own downloads. Each member has its own loop, so one that hangs delays no
   * other.
   */
  #watch(index: number): () => void {
    const end = new AbortController();
    const watch = async (client: SourceClient): Promise<void> => {
      for (;;) {
        await sleep(POLL_INTERVAL_MS, undefined, { signal: end.signal });
        await this.#look(index, [client]);
      }
    };
    // The caller's own requests report the errors.
    for (const client of this.#clients) watch(client).catch(() => undefined);
    return () => end.abort();
  }

  /** Polls members for files that cover `index`. Repeats the checkpoint request if a new primary has no such file. */
  async #look(
    index: number,
    clients = this.#clients,
  ): Promise<{ holders: Holder[]; hasReplica: boolean }> {
    const seen = await this.#pollMembers(clients);
    const holders = (await Promise.all(seen.map((member) => this.#holderOf(member, index)))).flat();
    const primary = primaryOf(seen);
    const isNew = primary !== undefined && primary.status.term > this.#askedTerm;
    if (isNew && !holders.some(({ file }) => file.client === primary.client))
      await this.#requestCheckpoint(primary);
    return {
      holders: holders.sort((one, other) => one.rank - other.rank),
      hasReplica: seen.some(({ status }) => status.role === 'replica'),
    };
  }

  /** Requests a checkpoint. Returns null if the member is unreachable or no longer the primary. */
  async #requestCheckpoint({ client, status }: Seen): Promise<number | null> {
    try {
      const { index } = await client.checkpoint();
      this.#askedTerm = status.term;
      this.#runningBytes.clear();
      return index;
    } catch (error) {
      if (error instanceof NodeClientError) return null;
      throw error;
    }
  }

  /** Returns the member's file that covers `index`, if it has one or is creating one. */
  async #holderOf({ client, status }: Seen, index: number): Promise<Holder[]> {
    try {
      const { files, running } = await client.snapshots(index);
      if (running !== undefined) this.#saw(`${status.member} ${running.index >= index}`, running);
      const file = [...files, running].find((one) => one !== undefined && one.index >= index);
      if (file === undefined) return [];
      return [{ rank: RANKS[status.role], file: { ...file, client, isRunning: file === running } }];
    } catch (error) {
      if (error instanceof NodeClientError) return [];
      throw error;
    }
  }

  /** Only a new highest size counts as progress, so snapshots that keep failing do not extend the timeout forever. */
  #saw(key: string, { sizeBytes }: SnapshotFile): void {
    if (sizeBytes <= (this.#runningBytes.get(key) ?? 0)) return;
    this.#runningBytes.set(key, sizeBytes);
    this.#advancedMs = performance.now();
  }

  async #pollMembers(clients = this.#clients): Promise<Seen[]> {
    const seen = await Promise.all(
      clients.map(async (client) => {
        try {
          return [{ client, status: await client.status() }];
        } catch (error) {
          if (error instanceof NodeClientError) return [];
          throw error;
        }
      }),
    );
    const found = seen.flat();
    const record = found.find(({ status }) => status.record)?.status.record;
    if (record) this.#bootstrapSlots = record.slots;
    return found;
  }

  async #retryUntilTimeout<T>(attempt: () => Promise<T | null>): Promise<T> {
    const startedMs = performance.now();
    for (let delayMs = FIRST_POLL_MS; ; delayMs = Math.min(2 * delayMs, POLL_INTERVAL_MS)) {
      const result = await attempt();
      if (result !== null) return result;
      this.#checkTimeout(startedMs);
      await sleep(delayMs);
    }
  }

  #checkTimeout(startedMs: number): void {
    if (performance.now() - Math.max(startedMs, this.#advancedMs) <= SNAPSHOT_TIMEOUT_MS) return;
    const what = `shard ${this.name} created no snapshot within ${SNAPSHOT_TIMEOUT_MS / 1000} s; check that it is healthy`;
    throw new BackupJobError('NoSnapshot', what);
  }
}

/** Merges adjacent ranges, so that equal sets of slots compare equal. */
function joined(ranges: readonly SlotRange[]): readonly SlotRange[] {
  const slots: SlotRange[] = [];
  for (const [first, last] of ranges) {
    const before = slots.at(-1);
    if (before?.[1] === first - 1) slots[slots.length - 1] = [before[0], last];
    else slots.push([first, last]);
  }
  return slots;
}
