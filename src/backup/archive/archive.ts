/** Reads and writes the chains and ranges of one cluster in a store. Everything that it returns is verified. */
import { isDeepStrictEqual } from 'node:util';
import { BackupJobError } from '#backup/job/errors.ts';
import type { Store } from '#backup/store/store.ts';
import {
  type Chain,
  type ChainId,
  type ChainStart,
  latestTimeOf,
  type Range,
  type RangeHeader,
} from '#backup/timeline/chain.ts';
import { type ArchiveId, chainName, rangeName, rangesFolder } from '#backup/timeline/names.ts';
import { damagedObject, readEnvelope, readEnvelopeHeader, writeEnvelope } from './envelope.ts';
import { lastRanges, rangeBatches } from './listing.ts';
import { prefetched } from './prefetch.ts';

const PREFETCHED_RANGES = 8;
const PREFETCHED_HEADERS = 16;

export class Archive implements ArchiveId {
  readonly store: Store;
  readonly cluster: string;
  readonly clusterId: string;

  constructor(store: Store, { cluster, clusterId }: ArchiveId) {
    this.store = store;
    this.cluster = cluster;
    this.clusterId = clusterId;
  }

  /** Rejects with `Exists` if the chain's number is taken. */
  async createChain(start: ChainStart): Promise<void> {
    await writeEnvelope(this.store, chainName(this, start), start, []);
  }

  /** Rejects with `Exists` if the chain has a range with the same first index. */
  async createRange(header: RangeHeader, entries: readonly Uint8Array[]): Promise<void> {
    const name = rangeName(this, header.chain, header.after.index + 1);
    await writeEnvelope(this.store, name, header, entries);
  }

  async readChainStart(chain: ChainId): Promise<ChainStart> {
    return (await readEnvelopeHeader(this.store, chainName(this, chain))) as ChainStart;
  }

  async readHeader(chain: ChainId, firstIndex: number): Promise<RangeHeader> {
    const name = rangeName(this, chain, firstIndex);
    return (await readEnvelopeHeader(this.store, name)) as RangeHeader;
  }

  async readRange(chain: ChainId, firstIndex: number): Promise<Range> {
    const { header, body } = await readEnvelope(this.store, rangeName(this, chain, firstIndex));
    return { header: header as RangeHeader, entries: body };
  }

  /** Returns the first index of the first range that has an entry later than `timeMs`; null if there is none. */
  async findRangeAfter(chain: Chain, timeMs: number): Promise<number | null> {
    let found: number | null = null;
    for (let low = chain.after.index + 1, high = chain.tail?.last.index ?? 0; low <= high;) {
      const middle = Math.floor((low + high) / 2);
      const first = (await lastRanges(this, chain, 1, middle)).at(0);
      const header = first === undefined ? null : await this.readHeader(chain, first);
      const latestMs = latestTimeOf(chain, header?.last.index ?? 0);
      if (header === null || Math.min(header.timeMs, latestMs) <= timeMs) {
        low = Math.max(middle, header?.last.index ?? 0) + 1;
      } else {
        found = header.after.index + 1;
        high = header.after.index;
      }
    }
    return found;
  }

  /**
   * Yields the ranges from the one that contains `index` to the chain's tail. Throws `Damaged` when it reaches a range
   * that is missing, altered or does not continue the previous one.
   */
  ranges(chain: Chain, index: number): AsyncGenerator<Range> {
    return this.#follow(chain, index, PREFETCHED_RANGES, (first) => this.readRange(chain, first));
  }

  /** Like {@link ranges}, but neither reads nor verifies the entries. */
  async *headers(chain: Chain, index: number): AsyncGenerator<RangeHeader> {
    const read = async (first: number): Promise<Pick<Range, 'header'>> => ({
      header: await this.readHeader(chain, first),
    });
    for await (const { header } of this.#follow(chain, index, PREFETCHED_HEADERS, read))
      yield header;
  }

  async *#follow<Read extends Pick<Range, 'header'>>(
    chain: Chain,
    index: number,
    depth: number,
    read: (firstIndex: number) => Promise<Read>,
  ): AsyncGenerator<Read> {
    const { tail } = chain;
    if (tail === null || index > tail.last.index) return;
    const [start = index] = await lastRanges(this, chain, 1, index);
    const batches = rangeBatches(this, chain, start, tail.after.index + 1);
    let previous: RangeHeader | null = null;
    let next = index;
    for await (const range of readBatches(batches, depth, read)) {
      const { header } = range;
      const first = header.after.index + 1;
      if (first > next) break;
      // In a store without conditional writes, overlapping archivers can leave a range that the chain bypasses.
      if (previous === null ? header.last.index < next : first < next) continue;
      const isLinked = previous === null || isDeepStrictEqual(previous.last, header.after);
      if (!isLinked || !isDeepStrictEqual(header.chain, tail.chain)) {
        const why = 'it belongs to another history of the shard';
        throw damagedObject(this.store, rangeName(this, chain, first), why);
      }
      yield range;
      previous = header;
      next = header.last.index + 1;
    }
    if (next > tail.last.index) return;
    const folder = `${rangesFolder(this, chain)} in ${this.store.location}`;
    throw new BackupJobError('Damaged', `the range with entry ${next} is missing from ${folder}`);
  }
}

async function* readBatches<Read>(
  batches: AsyncIterable<readonly number[]>,
  depth: number,
  read: (firstIndex: number) => Promise<Read>,
): AsyncGenerator<Read> {
  for await (const batch of batches) yield* prefetched(batch, depth, read);
}
