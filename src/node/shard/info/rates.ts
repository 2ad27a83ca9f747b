/** Samples counters for INFO: command and network rates over the last 1.5 seconds, and peak memory. */
import type { InfoData } from '#engine/commands/server/info-data.ts';
import type { CommandStatistics } from '#node/session/statistics.ts';

const SAMPLES = 16;
const SAMPLE_MS = 100;
/** The numbers per sample: time, commands, input bytes, output bytes, event-loop iterations and their duration. */
const WIDTH = 6;

export class RateSampler {
  /** A ring of samples. */
  readonly #ring = new Float64Array(SAMPLES * WIDTH);
  #taken = 0;
  #peakBytes = 0;

  /** Samples the counters ten times per second. Call it often. */
  sample(nowMs: number, statistics: CommandStatistics, memoryBytes: number): void {
    if (memoryBytes > this.#peakBytes) this.#peakBytes = memoryBytes;
    const ring = this.#ring;
    if (this.#taken > 0 && nowMs - ring[this.#offsetOf(this.#taken - 1)] < SAMPLE_MS) return;
    const at = this.#offsetOf(this.#taken++);
    ring[at] = nowMs;
    ring[at + 1] = statistics.processed;
    ring[at + 2] = statistics.inputBytes;
    ring[at + 3] = statistics.outputBytes;
    ring[at + 4] = statistics.turns;
    ring[at + 5] = statistics.turnMicroseconds;
  }

  get rates(): InfoData['rates'] {
    return {
      commands: this.#perSecond(1),
      inputBytes: this.#perSecond(2),
      outputBytes: this.#perSecond(3),
      turns: this.#perSecond(4),
      turnMicroseconds: this.#perSecond(5),
    };
  }

  /** Returns the peak memory use, including the current value. */
  peakBytes(memoryBytes: number): number {
    this.#peakBytes = Math.max(this.#peakBytes, memoryBytes);
    return this.#peakBytes;
  }

  /** Call after the counters have been reset. */
  reset(): void {
    this.#taken = 0;
  }

  #perSecond(counter: number): number {
    if (this.#taken < 2) return 0;
    const first = this.#offsetOf(Math.max(0, this.#taken - SAMPLES));
    const last = this.#offsetOf(this.#taken - 1);
    const ring = this.#ring;
    return ((ring[last + counter] - ring[first + counter]) * 1000) / (ring[last] - ring[first]);
  }

  #offsetOf(sample: number): number {
    return (sample % SAMPLES) * WIDTH;
  }
}
