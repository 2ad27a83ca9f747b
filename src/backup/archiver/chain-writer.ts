/**
 * Appends to the chains of one shard name. Another archiver may do the same: whichever creates an object first wins,
 * and the other continues from the stored object.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Archive } from '#backup/archive/archive.ts';
import { isUnreadable } from '#backup/archive/load.ts';
import { ifMissing, StoreError } from '#backup/store/store.ts';
import {
  type Chain,
  chainEndingAt,
  type ChainStart,
  isClosed,
  lastPositionOf,
  type RangeHeader,
} from '#backup/timeline/chain.ts';
import type { TimelineCache } from './timeline-cache.ts';

export class ChainWriter {
  readonly #archive: Archive;
  readonly #timeline: TimelineCache;
  readonly #shard: string;

  constructor(archive: Archive, timeline: TimelineCache, shard: string) {
    this.#archive = archive;
    this.#timeline = timeline;
    this.#shard = shard;
  }

  /** The newest chain of the shard name; null if there is none or it is unreadable. */
  get chain(): Chain | null {
    return this.#timeline.newestChain(this.#shard);
  }

  /** Begins the next chain, or joins it if another archiver has begun it for the same incarnation. */
  async begin(wanted: Omit<ChainStart, 'clusterId' | 'shard' | 'number'>): Promise<void> {
    const archive = this.#archive;
    const shard = this.#shard;
    for (;;) {
      const number = (this.#timeline.highest[shard] ?? 0) + 1;
      const own = { ...wanted, clusterId: archive.clusterId, shard, number };
      const start = (await isCreated(archive.createChain(own)))
        ? own
        : await archive.readChainStart(own);
      this.#timeline.update({ ...start, tail: null });
      if (start.incarnation === wanted.incarnation) return;
    }
  }

  /** Returns false if another archiver has changed the chain. The caller must then continue from {@link chain}. */
  async append(header: RangeHeader, pages: readonly Uint8Array[]): Promise<boolean> {
    if (
      (await this.#confirmTail()) &&
      (await isCreated(this.#archive.createRange(header, pages)))
    ) {
      this.#timeline.update(chainEndingAt(header));
      return true;
    }
    await this.catchUp();
    return false;
  }

  /** Moves past the ranges that another archiver has stored. Returns true if there were any. */
  async catchUp(): Promise<boolean> {
    const before = this.chain;
    for (let chain = before; chain !== null && !isClosed(chain); chain = this.chain) {
      const first = lastPositionOf(chain).index + 1;
      const range = await this.#archive.readRange(chain, first).catch(ifMissing(null));
      if (range === null) break;
      this.#timeline.update(chainEndingAt(range.header));
    }
    return this.chain !== before;
  }

  /** In a store without conditional writes, another archiver may have replaced the tail with one of another length. */
  async #confirmTail(): Promise<boolean> {
    const tail = this.chain?.tail ?? null;
    if (tail === null) return true;
    const stored = await this.#archive.readHeader(tail.chain, tail.after.index + 1);
    this.#timeline.update(chainEndingAt(stored));
    return isDeepStrictEqual(stored, tail);
  }
}

/** True if a chain cannot continue after this error of a {@link ChainWriter}. A missing key can still be supplied. */
export function isChainDamage(error: unknown): boolean {
  return isUnreadable(error) && !(error instanceof StoreError && error.code === 'Denied');
}

async function isCreated(creation: Promise<void>): Promise<boolean> {
  try {
    await creation;
    return true;
  } catch (error) {
    if (error instanceof StoreError && error.code === 'Exists') return false;
    throw error;
  }
}
