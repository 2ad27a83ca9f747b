/**
 * Collects the events of one segment of a chain. An execution unit belongs to the segment in which it begins. Slot
 * migrations are not effects entries, so they yield no events.
 */
import type { HistoryEvent } from '#protocol/backup/archive-tasks.ts';
import type { Period } from '#protocol/backup/archiver.ts';
import { type Chain, latestTimeOf } from '#backup/timeline/chain.ts';
import { type EffectsSink, EntryDecoder, IGNORED_EVENTS } from '#storage/feed/decoder.ts';
import { FrameCursor } from '#storage/feed/frames.ts';
import { effectsFlags, FIRST_PART, KIND_EFFECTS } from '#storage/feed/payload.ts';
import type { BatchScanner } from './batch-scanner.ts';
import type { Deletions } from './mass-deletions.ts';

/** Deletions are counted in intervals of this length, which bounds their memory. */
const INTERVAL_MS = 1000;

export interface ScanBounds {
  readonly chain: Chain;
  readonly firstIndex: number;
  /** The first index of the next segment. */
  readonly endIndex: number;
  readonly period: Period;
  /** The number of events to keep at least. The newest are kept. */
  readonly limit: number;
}

export class SegmentScan {
  /** In log order. */
  readonly events: HistoryEvent[] = [];
  readonly deletions: Deletions[] = [];
  /** The time of the first effects entry; Infinity if there is none. */
  firstTimeMs = Infinity;
  readonly #bounds: ScanBounds;
  readonly #scanner: BatchScanner;
  readonly #decoder = new EntryDecoder(IGNORED_EVENTS);
  readonly #sink: EffectsSink = {
    effects: (bytes, start, end) => this.#scanBatch(bytes, start, end),
    skipped() {},
  };
  #index = 0;

  constructor(bounds: ScanBounds, scanner: BatchScanner) {
    this.#bounds = bounds;
    this.#scanner = scanner;
  }

  /** Scans the entries of the next range. Returns false if the segment has ended. */
  push(entries: Uint8Array): boolean {
    const { chain, firstIndex, endIndex, period } = this.#bounds;
    for (const frame = new FrameCursor(entries); frame.next();) {
      const { index } = frame;
      const timeMs = Math.min(frame.timeMs, latestTimeOf(chain, index));
      if (index < firstIndex) continue;
      if (timeMs > period.toMs || (index >= endIndex && !continuesUnit(frame))) return false;
      if (timeMs > 0) this.firstTimeMs = Math.min(this.firstTimeMs, timeMs);
      this.#index = index;
      this.#decoder.decode(frame, this.#sink);
    }
    return true;
  }

  #scanBatch(bytes: Uint8Array, start: number, end: number): void {
    const { chain, period, limit } = this.#bounds;
    const { shard } = chain;
    const index = this.#index;
    this.#scanner.scan(bytes, start, end);
    // A restore of a standby is cut by the same time.
    const timeMs =
      this.#scanner.sourceTimeMs || Math.min(this.#decoder.shardTimeMs, latestTimeOf(chain, index));
    if (timeMs < period.fromMs) return;
    const { findings, deletedKeys: keys } = this.#scanner;
    for (const finding of findings) this.events.push({ shard, index, timeMs, ...finding });
    if (this.events.length > 2 * limit) this.events.splice(0, this.events.length - limit);
    if (keys === 0) return;
    const last = this.deletions.at(-1);
    if (last !== undefined && timeMs < last.timeMs + INTERVAL_MS) last.keys += keys;
    else this.deletions.push({ index, timeMs, keys });
  }
}

function continuesUnit({ kind, payload }: FrameCursor): boolean {
  return kind === KIND_EFFECTS && (effectsFlags(payload) & FIRST_PART) === 0;
}
