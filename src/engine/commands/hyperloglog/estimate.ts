/**
 * Estimates the cardinality of a HyperLogLog from the histogram of its register values. This is the estimator of O.
 * Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" (arXiv:1702.01284). The terms are summed in
 * the same order as in Redis, so the results are identical.
 */
import { REGISTERS } from './registers.ts';

/** The longest run of zero bits. The maximum register value is one higher. */
const MAX_ZEROS = 50;
/** 0.5 / ln(2) */
const ALPHA = 0.7213475204444817;

/** @param histogram element i is the number of registers with value i. */
export function estimate(histogram: Int32Array): number {
  let z = REGISTERS * tau((REGISTERS - histogram[MAX_ZEROS + 1]) / REGISTERS);
  for (let value = MAX_ZEROS; value >= 1; value--) z = (z + histogram[value]) * 0.5;
  z += REGISTERS * sigma(histogram[0] / REGISTERS);
  return Math.round((ALPHA * REGISTERS * REGISTERS) / z);
}

function sigma(share: number): number {
  if (share === 1) return Infinity;
  let x = share;
  let y = 1;
  let sum = x;
  for (let before = -1; before !== sum;) {
    x *= x;
    before = sum;
    sum += x * y;
    y += y;
  }
  return sum;
}

function tau(share: number): number {
  if (share === 0 || share === 1) return 0;
  let x = share;
  let y = 1;
  let sum = 1 - x;
  for (let before = -1; before !== sum;) {
    x = Math.sqrt(x);
    before = sum;
    y *= 0.5;
    sum -= (1 - x) * (1 - x) * y;
  }
  return sum / 3;
}
