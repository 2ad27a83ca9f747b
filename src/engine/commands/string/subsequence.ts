/**
 * Computes the longest common subsequence of two byte strings, and its runs that are contiguous in both. As in Redis
 * (t_string.c: lcsCommand), the runs are found and ordered from the end of the strings to the start.
 */

/** A run: a[aStart, aEnd] equals b[bStart, bEnd], ends included. */
export interface CommonRun {
  readonly aStart: number;
  readonly aEnd: number;
  readonly bStart: number;
  readonly bEnd: number;
}

export interface CommonSubsequence {
  readonly length: number;
  readonly bytes: Uint8Array;
  readonly runs: readonly CommonRun[];
}

/** Returns the size of the table that Redis would allocate for these lengths. The search time is proportional to it. */
export function redisTableBytes(aLength: number, bLength: number): number {
  return (aLength + 1) * (bLength + 1) * 4;
}

/** Memory that {@link longestCommonSubsequence} needs. */
export function workingBytes(aLength: number, bLength: number): number {
  return (aLength * bLength) / 8 + bLength * 4;
}

export function longestCommonSubsequence(a: Uint8Array, b: Uint8Array): CommonSubsequence {
  const { goesUp, length } = fillTable(a, b);
  const bytes = new Uint8Array(length);
  const runs: CommonRun[] = [];
  let run: CommonRun | null = null as CommonRun | null;
  let left = length;
  let i = a.length;
  let j = b.length;
  while (i > 0 && j > 0) {
    let ended = false;
    if (a[i - 1] === b[j - 1]) {
      bytes[--left] = a[i - 1];
      if (run === null) run = { aStart: i - 1, aEnd: i - 1, bStart: j - 1, bEnd: j - 1 };
      else if (run.aStart === i && run.bStart === j) run = { ...run, aStart: i - 1, bStart: j - 1 };
      else ended = true;
      if (run.aStart === 0 || run.bStart === 0) ended = true;
      i--;
      j--;
    } else {
      const cell = (i - 1) * b.length + j - 1;
      if ((goesUp[cell >>> 3] & (1 << (cell & 7))) !== 0) i--;
      else j--;
      ended = run !== null;
    }
    if (ended && run !== null) {
      runs.push(run);
      run = null;
    }
  }
  return { length, bytes, runs };
}

/** The table has one bit for each pair of positions: set if the path back from there goes up (shortens `a`). */
function fillTable(a: Uint8Array, b: Uint8Array): { goesUp: Uint8Array; length: number } {
  const goesUp = new Uint8Array(Math.ceil((a.length * b.length) / 8));
  // Holds the subsequence lengths of the previous row, and is overwritten left to right with those of the current row.
  const row = new Uint32Array(b.length);
  let cell = 0;
  for (const byte of a) {
    let diagonal = 0;
    let left = 0;
    for (let j = 0; j < b.length; j++, cell++) {
      const up = row[j];
      if (byte === b[j]) {
        left = diagonal + 1;
      } else if (up > left) {
        left = up;
        goesUp[cell >>> 3] |= 1 << (cell & 7);
      }
      row[j] = left;
      diagonal = up;
    }
  }
  return { goesUp, length: row.at(-1) ?? 0 };
}
