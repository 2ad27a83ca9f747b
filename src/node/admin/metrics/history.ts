/**
 * Keeps one day of a data member's CloudWatch metrics in memory, with one point for each minute. The point of the
 * current minute covers the part that has passed. A minute in which the member took no sample has no point.
 */
import { setImmediate } from 'node:timers/promises';
import type { Clock } from '#base/clock.ts';
import type { MetricPoint } from '#protocol/admin/metric-history.ts';
import { HISTORY_METRICS, type HistorySample } from '#monitoring/metrics/history-metrics.ts';

const NAMES = Object.keys(HISTORY_METRICS);
const METRICS = Object.values(HISTORY_METRICS);
const MINUTE_MS = 60_000;
const KEPT_MINUTES = 24 * 60;
/** Samples are taken at multiples of this interval, which divides a minute. */
const INTERVAL_MS = 15_000;

interface Reading {
  readonly sample: HistorySample;
  readonly wallMs: number;
  readonly monotonicMs: number;
}

const minuteOf = (wallMs: number): number => Math.floor(wallMs / MINUTE_MS);
const intervalOf = (wallMs: number): number => Math.floor(wallMs / INTERVAL_MS);

export class MetricRing {
  readonly #clock: Clock;
  readonly #sample: () => HistorySample | null;
  /** The minute since the Unix epoch that each row holds. */
  readonly #minutes = new Int32Array(KEPT_MINUTES);
  /** One row for each minute, so that pages become resident only as the day passes. */
  readonly #values = new Float64Array(KEPT_MINUTES * METRICS.length);
  /** The first readings of the current minute and of the current interval. */
  #starts: { readonly minute: Reading; readonly interval: Reading } | null = null;

  /** @param sample returns null while there is nothing to measure. */
  constructor(clock: Clock, sample: () => HistorySample | null) {
    this.#clock = clock;
    this.#sample = sample;
  }

  /** Takes a sample if one is due. Call it about once a second. */
  tick(): void {
    const lastMs = this.#starts?.interval.wallMs ?? 0;
    if (intervalOf(lastMs) !== intervalOf(this.#clock.wallMs())) this.#record();
  }

  /** Returns the `MetricHistory` for a query string as JSON, or null if `start` or `end` is not a number. */
  async json(queryString: string): Promise<string | null> {
    const query = new URLSearchParams(queryString);
    const start = Number(query.get('start') ?? 0);
    const end = Number(query.get('end') ?? Infinity);
    if (Number.isNaN(start) || Number.isNaN(end)) return null;
    const wanted = new Set(query.get('names')?.split(','));
    this.#record();
    const fields: string[] = [];
    for (const [column, name] of NAMES.entries()) {
      if (!wanted.has(name)) continue;
      fields.push(`"${name}":${JSON.stringify(this.#points(column, start, end))}`);
      // A whole day of all metrics has 73,000 points, so commands run between the metrics.
      await setImmediate();
    }
    return `{${fields.join(',')}}`;
  }

  #points(column: number, startSeconds: number, endSeconds: number): MetricPoint[] {
    const newest = minuteOf(this.#clock.wallMs());
    const first = Math.max(newest - KEPT_MINUTES + 1, Math.ceil(startSeconds / 60));
    const points: MetricPoint[] = [];
    for (let minute = first; minute <= newest && minute * 60 < endSeconds; minute++) {
      const row = minute % KEPT_MINUTES;
      if (this.#minutes[row] !== minute) continue;
      const value = this.#values[row * METRICS.length + column];
      if (Number.isFinite(value)) points.push([minute * 60, value]);
    }
    return points;
  }

  #record(): void {
    const sample = this.#sample();
    if (sample === null) return;
    const now = { sample, wallMs: this.#clock.wallMs(), monotonicMs: this.#clock.monotonicMs() };
    const row = this.#rowOf(now);
    for (const [column, metric] of METRICS.entries()) {
      if (metric.kind === 'gauge') row[column] = metric.read(sample);
    }
    const starts = this.#starts;
    if (starts === null) {
      this.#startInterval(now, null);
      return;
    }
    const intervals = intervalOf(now.wallMs) - intervalOf(starts.interval.wallMs);
    const isSameMinute = minuteOf(now.wallMs) === minuteOf(starts.minute.wallMs);
    // After a long stall or a clock jump, the counts since the last sample belong to no single minute.
    if (isSameMinute || intervals === 1) this.#recordChanges(starts.minute, starts.interval, now);
    if (intervals !== 0) this.#startInterval(now, isSameMinute ? starts.minute : null);
  }

  #startInterval(now: Reading, minute: Reading | null): void {
    // A sample refers to counters that keep changing.
    const interval = structuredClone(now);
    this.#starts = { minute: minute ?? interval, interval };
  }

  #recordChanges(minute: Reading, interval: Reading, now: Reading): void {
    const row = this.#rowOf(minute);
    const isIntervalOver = intervalOf(now.wallMs) !== intervalOf(interval.wallMs);
    for (const [column, metric] of METRICS.entries()) {
      if (metric.kind === 'gauge') continue;
      const since = ({ sample, monotonicMs }: Reading): number =>
        metric.between(sample, now.sample, (now.monotonicMs - monotonicMs) / 1000);
      if (metric.kind === 'total') {
        row[column] = since(minute);
      } else if (isIntervalOver) {
        const value = since(interval);
        if (Number.isNaN(row[column]) || value > row[column]) row[column] = value;
      }
    }
  }

  #rowOf({ wallMs }: Reading): Float64Array {
    const minute = minuteOf(wallMs);
    const at = minute % KEPT_MINUTES;
    const row = this.#values.subarray(at * METRICS.length, (at + 1) * METRICS.length);
    if (this.#minutes[at] !== minute) row.fill(Number.NaN);
    this.#minutes[at] = minute;
    return row;
  }
}
