/**
 * Reads the ranges of a growing chain. The name of the next range follows from the previous one, so a poll is one
 * request. The reader lists the chain only if it has stalled, and then at doubling intervals.
 */
import type { Archive } from '#backup/archive/archive.ts';
import { lastRanges } from '#backup/archive/listing.ts';
import { ifMissing } from '#backup/store/store.ts';
import type { ChainId, ChainStart, Range } from '#backup/timeline/chain.ts';
import { FrameCursor } from '#storage/feed/frames.ts';
import { archiveFault, cannotResume } from './errors.ts';
import type { ArchivePosition } from './position.ts';

const MAX_STALL_MS = 600_000;
/** Overlapping archivers can leave a few ranges that the chain bypasses. */
const SEARCHED_RANGES = 4;

const END_CAUSES: Readonly<Record<ChainStart['reason'], string>> = {
  New: 'the shard was removed before its log was archived, or the archiver lost its encryption key',
  Compacted: 'the members deleted entries before they were archived',
  Damaged: 'a stored range was deleted or corrupted',
  Diverged: 'the members have another history than the archive',
  Recovered: 'the shard was recovered from quorum loss',
};

export class ChainReader {
  readonly #archive: Archive;
  readonly #chain: ChainId;
  readonly #stallMs: number;
  #last: Pick<ArchivePosition, 'index' | 'checksum'>;
  #rangeIndex: number;
  #readAtMs = performance.now();
  #searchAtMs = 0;
  #isMissing = false;

  /** @param stallMs the time without a new range after which the reader searches for the cause. */
  constructor(archive: Archive, position: ArchivePosition, stallMs: number) {
    this.#archive = archive;
    this.#chain = position.chain;
    this.#stallMs = stallMs;
    this.#last = position;
    this.#rangeIndex = position.rangeIndex;
  }

  /** Returns the range with the next entry, which may also have earlier entries; null if it is not stored yet. */
  async next(): Promise<Range | null> {
    const range = (await this.#read(this.#rangeIndex)) ?? (await this.#searchIfStalled());
    if (range === null) {
      if (!this.#isMissing) return null;
      const fix = 'check spec.follow.archive, restore the object, or replace the standby';
      throw archiveFault('RangeMissing', `the range with ${this.#nextEntry} is missing: ${fix}`);
    }
    this.#verifyLink(range);
    this.#last = range.header.last;
    this.#rangeIndex = range.header.last.index + 1;
    this.#readAtMs = performance.now();
    this.#searchAtMs = this.#readAtMs + this.#stallMs;
    this.#isMissing = false;
    return range;
  }

  get #nextEntry(): string {
    return `entry ${this.#last.index + 1} of source shard ${this.#chain.shard}`;
  }

  async #read(firstIndex: number): Promise<Range | null> {
    const range = await this.#archive.readRange(this.#chain, firstIndex).catch(ifMissing(null));
    return range !== null && range.header.last.index > this.#last.index ? range : null;
  }

  async #searchIfStalled(): Promise<Range | null> {
    const nowMs = performance.now();
    if (nowMs < this.#searchAtMs) return null;
    const range = await this.#search();
    this.#searchAtMs =
      nowMs + Math.min(MAX_STALL_MS, Math.max(this.#stallMs, nowMs - this.#readAtMs));
    return range;
  }

  /** The successor is read first, because a chain is complete once its successor exists. */
  async #search(): Promise<Range | null> {
    const { shard, number } = this.#chain;
    const next = this.#last.index + 1;
    const successor = await this.#archive
      .readChainStart({ shard, number: number + 1 })
      .catch(ifMissing(null));
    const newest = (await lastRanges(this.#archive, this.#chain, 1)).at(0);
    const earlier = await lastRanges(this.#archive, this.#chain, SEARCHED_RANGES, next - 1);
    for (const first of [next, ...earlier.toReversed()]) {
      const range = await this.#read(first);
      if (range !== null) return range;
    }
    if (successor !== null) {
      const isFork = successor.reason === 'Diverged' || successor.reason === 'Recovered';
      const fault = `the archive ends before ${this.#nextEntry}, because ${END_CAUSES[successor.reason]}`;
      throw cannotResume(isFork ? 'ArchiveForked' : 'ArchiveGap', fault);
    }
    if (earlier.length === 0 && newest !== undefined) {
      throw cannotResume('ArchivePruned', `the archive no longer retains ${this.#nextEntry}`);
    }
    // A replicated bucket receives objects out of order, so the range may still arrive.
    this.#isMissing = newest === undefined ? next > 1 : newest > next;
    return null;
  }

  #verifyLink(range: Range): void {
    const { index, checksum } = this.#last;
    if (checksum === null || checksum === checksumAt(range, index)) return;
    throw cannotResume('ArchiveForked', `${this.#nextEntry} belongs to another history`);
  }
}

function checksumAt({ header, entries }: Range, index: number): number {
  if (header.after.index === index) return header.after.checksum;
  const frame = new FrameCursor(entries);
  while (frame.index < index && frame.next());
  return frame.position().checksum;
}
