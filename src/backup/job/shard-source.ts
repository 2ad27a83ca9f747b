/**
 * Reads a shard's content for a backup: requests a snapshot, finds a member that has it, and downloads it. Members may
 * fail or restart in the meantime. The download uses the primary only if no other member has the file.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeClient } from '#clients/admin/client.ts';
import { isUnreachable, NodeClientError } from '#clients/admin/errors.ts';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import type { ShardAccess } from '#protocol/backup/task.ts';
import { ByteReader } from '#base/bytes.ts';
import { parseSlotRange, type SlotRange } from '#base/slot.ts';
import { decodeSlots } from '#protocol/slots/descriptor.ts';
import { retry } from '#service/retry/retry.ts';
import type { SnapshotHead } from '#storage/snapshot/format.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { BackupJobError } from './errors.ts';

/** The backup fails if a shard does not respond or creates no snapshot for this long. */
const SNAPSHOT_TIMEOUT_MS = 300_000;
const POLL_INTERVAL_MS = 250;
/** How long to wait for another member to get a snapshot that only the primary has. */
const PRIMARY_LAST_MS = 10_000;
/** A download fails if its member is unreachable for this long. */
const UNREACHABLE_TIMEOUT_MS = 30_000;
/** Larger chunks would cause full garbage collections. */
const CHUNK_BYTES = 1 << 20;
/** Chunk size for reading a snapshot's header. */
const HEAD_BYTES = 64 * 1024;

/** The admin API requests that a backup needs. */
export type SourceClient = Pick<
  NodeClient,
  'status' | 'checkpoint' | 'snapshots' | 'snapshotPiece' | 'close'
>;

export interface SourceFile {
  readonly client: SourceClient;
  readonly index: number;
  readonly term: number;
  readonly sizeBytes: number;
}

export interface SourceState {
  /** The slots that the shard owns now. */
  readonly slots: readonly SlotRange[];
  /** True if a slot migration from or to the shard is running or requested. */
  readonly isMigrating: boolean;
  /** Memory usage of the shard's content. */
  readonly memoryBytes: number;
}

interface Seen {
  readonly client: SourceClient;
  readonly status: MemberStatus;
}

function primaryOf(seen: readonly Seen[]): Seen | undefined {
  return seen
    .filter(({ status }) => status.role === 'primary')
    .toSorted((one, other) => other.status.term - one.status.term)
    .at(0);
}

export class ShardSource {
  readonly name: string;
  readonly #clients: readonly SourceClient[];
  /** The slots in the bootstrap record. The shard owns them until its log records a change. */
  #bootstrapSlots: readonly SlotRange[];
  /** The term in which a checkpoint was last requested. The request does not survive a failover. */
  #askedTerm = 0;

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
      memoryBytes: Math.max(0, ...statuses.map(({ memoryBytes }) => memoryBytes)),
    };
  }

  /** Returns the slots of the snapshot with this header. The members' current slots may differ. */
  slotsIn({ ownership }: Pick<SnapshotHead, 'ownership'>): readonly SlotRange[] {
    if (ownership.length === 0) return joined(this.#bootstrapSlots);
    const ranges = decodeSlots(new ByteReader(ownership));
    return joined(ranges.map(({ first, last }) => [first, last]));
  }

  /** Waits for a snapshot that covers `index` and returns its slots. */
  async slotsAt(index: number): Promise<readonly SlotRange[]> {
    return await this.#retryUntilTimeout(async () => {
      const file = await this.find(index, true);
      try {
        return this.slotsIn(await this.#headOf(file));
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
   * @param headerOnly true if the caller reads only a few bytes, so there is no need to avoid the primary.
   */
  async find(index: number, headerOnly = false): Promise<SourceFile> {
    let firstMs = Infinity;
    return await this.#retryUntilTimeout(async () => {
      const seen = await this.#pollMembers();
      const primary = primaryOf(seen);
      if (primary !== undefined && primary.status.term !== this.#askedTerm)
        await this.#requestCheckpoint(primary);
      const holders = await this.#holders(seen, index);
      const nowMs = performance.now();
      if (holders.length > 0) firstMs = Math.min(firstMs, nowMs);
      const [best] = holders;
      const waits = !headerOnly && best?.rank === 2 && nowMs - firstMs < PRIMARY_LAST_MS;
      return best === undefined || waits ? null : best.file;
    });
  }

  /**
   * Downloads a file, prefetching the next chunk while the caller uses one. Rejects with a NodeClientError if the
   * member is unreachable or no longer has the file.
   */
  async *read({ client, index, sizeBytes }: SourceFile): AsyncIterable<Uint8Array> {
    let next = this.#piece(client, index, 0);
    for (let offset = 0; offset < sizeBytes; ) {
      const bytes = await next;
      offset += bytes.length;
      if (offset < sizeBytes) {
        next = this.#piece(client, index, offset);
        // Prevent an unhandled rejection before the chunk is awaited.
        next.catch(() => undefined);
      }
      yield bytes;
    }
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  async #headOf({ client, index }: SourceFile): Promise<SnapshotHead> {
    const reader = new SnapshotReader(null);
    for (let offset = 0; reader.head === null; ) {
      const bytes = await this.#piece(client, index, offset, HEAD_BYTES);
      reader.push(bytes);
      offset += bytes.length;
    }
    return reader.head;
  }

  async #piece(
    client: SourceClient,
    index: number,
    offset: number,
    maxBytes = CHUNK_BYTES,
  ): Promise<Uint8Array> {
    const bytes = await retry(isUnreachable, UNREACHABLE_TIMEOUT_MS, () =>
      client.snapshotPiece(index, offset, maxBytes),
    );
    if (bytes.length === 0) throw new NodeClientError('SnapshotGone', `no bytes at ${offset}`);
    return bytes;
  }

  /** Requests a checkpoint. Returns null if the member is unreachable or no longer the primary. */
  async #requestCheckpoint({ client, status }: Seen): Promise<number | null> {
    try {
      const { index } = await client.checkpoint();
      this.#askedTerm = status.term;
      return index;
    } catch (error) {
      if (!(error instanceof NodeClientError)) throw error;
      if (error.status !== 404) return null;
      const what = `${status.member} runs version ${status.version}, which does not support backups`;
      throw new BackupJobError('WrongMember', what);
    }
  }

  /**
   * Returns the files that cover `index`, best source first: log members (rank 0), then replicas, then the primary
   * (rank 2).
   */
  async #holders(
    seen: readonly Seen[],
    index: number,
  ): Promise<{ rank: number; file: SourceFile }[]> {
    const found: { rank: number; file: SourceFile }[] = [];
    for (const { client, status } of seen) {
      try {
        const file = (await client.snapshots(index)).find((candidate) => candidate.index >= index);
        if (file === undefined) continue;
        const rank = { log: 0, replica: 1, primary: 2, unformed: 2 }[status.role];
        found.push({ rank, file: { ...file, client } });
      } catch (error) {
        if (!(error instanceof NodeClientError)) throw error;
      }
    }
    return found.sort((one, other) => one.rank - other.rank);
  }

  async #pollMembers(): Promise<Seen[]> {
    const seen = await Promise.all(
      this.#clients.map(async (client) => {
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
    const deadlineMs = performance.now() + SNAPSHOT_TIMEOUT_MS;
    for (;;) {
      const result = await attempt();
      if (result !== null) return result;
      if (performance.now() > deadlineMs) {
        const what = `shard ${this.name} created no snapshot within ${SNAPSHOT_TIMEOUT_MS / 1000} s; check that it is healthy`;
        throw new BackupJobError('NoSnapshot', what);
      }
      await sleep(POLL_INTERVAL_MS);
    }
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
