/**
 * Implements the latency histogram of one command. It has the same buckets as Redis (HdrHistogram with two significant
 * digits), so percentiles match. Below 256 ns each nanosecond has a bucket; above that, each power of two has 128.
 * Memory is fixed, and recording a duration costs one addition.
 */

/** Longer durations are clamped to this many nanoseconds. */
const LONGEST = 1_000_000_000;
const BUCKETS = 3072;
/** The upper bounds of LATENCY HISTOGRAM begin here and double. */
const FIRST_POWER = 1024;

function bucketOf(nanoseconds: number): number {
  const shift = Math.max(0, 24 - Math.clz32(nanoseconds));
  return (shift << 7) + (nanoseconds >>> shift);
}

/** The longest duration that a bucket counts, in nanoseconds. */
export function longestOf(bucket: number): number {
  if (bucket < 256) return bucket;
  const shift = (bucket >>> 7) - 1;
  return (bucket - (shift << 7) + 1) * 2 ** shift - 1;
}

export class Latencies {
  /** Commands that were counted. */
  total = 0;
  readonly #counts = new Float64Array(BUCKETS);

  /** Records `count` calls of this duration. */
  add(milliseconds: number, count: number): void {
    const nanoseconds = Math.max(0, Math.min(LONGEST, Math.round(milliseconds * 1e6)));
    this.#counts[bucketOf(nanoseconds)] += count;
    this.total += count;
  }

  /** Returns a percentile, in microseconds. */
  percentile(percent: number): number {
    const wanted = Math.max(1, Math.floor((percent / 100) * this.total + 0.5));
    let sum = 0;
    let bucket = 0;
    while (bucket < BUCKETS - 1 && (sum += this.#counts[bucket]) < wanted) bucket++;
    return longestOf(bucket) / 1000;
  }

  /** Returns pairs of upper bound (microseconds) and cumulative count, for each power of two that adds samples. */
  cumulative(): (readonly [number, number])[] {
    const pairs: (readonly [number, number])[] = [];
    let sum = 0;
    let bucket = 0;
    for (let power = FIRST_POWER; sum < this.total; power *= 2) {
      const before = sum;
      const last = Math.min(BUCKETS - 1, bucketOf(power));
      while (bucket <= last) sum += this.#counts[bucket++];
      if (sum > before) pairs.push([Math.floor(longestOf(last) / 1000), sum]);
    }
    return pairs;
  }

  /**
   * Returns the non-cumulative count for each of the ascending bounds (in seconds), then the count above the last
   * bound.
   */
  between(boundsSeconds: readonly number[]): Float64Array {
    const counts = new Float64Array(boundsSeconds.length + 1);
    let at = 0;
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      while (at < boundsSeconds.length && longestOf(bucket) > boundsSeconds[at] * 1e9) at++;
      counts[at] += this.#counts[bucket];
    }
    return counts;
  }
}
