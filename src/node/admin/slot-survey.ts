/**
 * Measures the memory of each slot's keys and index entries, for a caller that polls until the result is ready. It
 * scans all keys in short steps with pauses in between, so that commands are not delayed. The result is cached for ten
 * minutes, so that the caller can wait for slower shards. A poll starts a new scan earlier if the caller requests one,
 * slots have migrated or the data has grown, because a scale-in relies on the sizes.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { SLOT_COUNT } from '#base/slot.ts';
import type { Member } from '#node/shard/member.ts';
import type { SlotSizes } from '#protocol/admin/wire.ts';
import type { SlotSizesProgress } from './handler.ts';

/** A step takes about half a millisecond and is followed by a pause `REST` times as long. */
const KEYS_IN_A_STEP = 2000;
const REST = 4;
const FRESH_MS = 600_000;
/** Only growth outdates a result, so that a size that rises and falls cannot prevent every result. */
const MAX_GROWTH = 1.1;

type Measured = Pick<Member['keyspace'], 'measureSlots' | 'memoryBytes'>;
type MeasuredIndexes = Pick<Member['host']['search'], 'measureSlots'>;

export class SlotSurvey {
  readonly #keyspace: Measured;
  readonly #indexes: MeasuredIndexes;
  readonly #monotonicMs: () => number;
  #running: ReturnType<Measured['measureSlots']> | null = null;
  #result: (SlotSizes & { readonly atMs: number; readonly key: string }) | null = null;

  constructor(keyspace: Measured, indexes: MeasuredIndexes, monotonicMs: () => number) {
    this.#keyspace = keyspace;
    this.#indexes = indexes;
    this.#monotonicMs = monotonicMs;
  }

  /**
   * Returns the cached sizes, or the progress of the scan. Starts a scan if needed.
   * @param key changes with each new survey, and whenever the shard gains or loses slots.
   */
  ask(key: string): SlotSizes | SlotSizesProgress {
    const known = this.#result;
    if (
      known?.key === key &&
      this.#monotonicMs() - known.atMs < FRESH_MS &&
      this.#keyspace.memoryBytes <= known.memoryBytes * MAX_GROWTH
    ) {
      const { bytes, memoryBytes } = known;
      return { bytes, memoryBytes };
    }
    if (this.#running === null) {
      this.#running = this.#keyspace.measureSlots();
      void this.#run(this.#running, key);
    }
    return { measuredPercentage: this.#running.measuredPercentage };
  }

  async #run(sizes: ReturnType<Measured['measureSlots']>, key: string): Promise<void> {
    const indexSteps = this.#indexes.measureSlots({
      first: 0,
      last: SLOT_COUNT - 1,
      shared: 'divided',
      add: (slot, bytes) => {
        sizes.bytes[slot] += bytes;
      },
    });
    for (;;) {
      const startMs = this.#monotonicMs();
      if (sizes.step(KEYS_IN_A_STEP) && indexSteps.next().done === true) break;
      const restMs = Math.ceil((this.#monotonicMs() - startMs) * REST);
      await pause(restMs, undefined, { ref: false });
    }
    const { memoryBytes } = this.#keyspace;
    const bytes = Array.from(sizes.bytes, Math.round);
    this.#result = { bytes, memoryBytes, atMs: this.#monotonicMs(), key };
    this.#running = null;
  }
}
