/** Declares the reply of `GET /metrics/history`, in which a data member returns its recent CloudWatch metrics. */

export const METRIC_HISTORY_PATH = '/metrics/history';

/** The start of a minute in Unix seconds, and the value for that minute. */
export type MetricPoint = readonly [seconds: number, value: number];

/**
 * The reply to `?names=A,B&start=SECONDS&end=SECONDS`: the points of each known metric with `start <= seconds < end`,
 * oldest first. A minute without a measurement has no point.
 */
export type MetricHistory = Readonly<Record<string, readonly MetricPoint[]>>;
