/** Declares the input and the expected alerts of one rule test. */

/**
 * promtool's series notation: `1x10` is 1 and ten repeats, `0+5x10` rises by 5, `_` is a gap, `stale` ends a series.
 */
export type Values = string;

export interface Scenario {
  readonly what: string;
  /** The minutes between two samples, and between two rule evaluations. */
  readonly stepMinutes?: number;
  /** The series that differ from healthy-series.ts, by name and member or label. Null removes a series. */
  readonly series: Readonly<Record<string, Values | null>>;
  /** The alerts that fire at each time, as `<alert> <labels other than the common ones>`. */
  readonly fires: Readonly<Record<string, readonly string[]>>;
}
