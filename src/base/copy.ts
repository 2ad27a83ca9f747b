/**
 * Copies and compares short byte ranges without allocating, several bytes at a time through DataViews. For keys and
 * small values this is two to four times as fast as a byte loop or `set(subarray)`.
 */

/** From this size on, the engine's native copy is faster than eight-byte steps, even though it allocates. */
const LONG_BYTES = 256;

/**
 * Copies fromView[from, from + count) to toView[to, to + count). The two may overlap when `to` is not after
 * `from`.
 */
export function copyBytes(
  toView: DataView,
  to: number,
  fromView: DataView,
  from: number,
  count: number,
): void {
  if (count < 8) {
    for (let i = 0; i < count; i++) toView.setInt8(to + i, fromView.getInt8(from + i));
    return;
  }
  if (count >= LONG_BYTES) {
    copyLong(toView, to, fromView, from, count);
    return;
  }
  // The last eight bytes cover the remainder of the loop. They are read first, before the loop can overwrite them.
  // `| 0` avoids an overflow check.
  const last = count - 8;
  const tail = fromView.getBigUint64((from + last) | 0, true);
  for (let i = 0; i < last; i += 8) {
    toView.setBigUint64((to + i) | 0, fromView.getBigUint64((from + i) | 0, true), true);
  }
  toView.setBigUint64((to + last) | 0, tail, true);
}

function copyLong(
  toView: DataView,
  to: number,
  fromView: DataView,
  from: number,
  count: number,
): void {
  const target = new Uint8Array(toView.buffer, toView.byteOffset + to, count);
  target.set(new Uint8Array(fromView.buffer, fromView.byteOffset + from, count));
}

/** Returns whether a[aStart, aStart + count) and b[bStart, bStart + count) are equal. */
export function sameBytes(
  aView: DataView,
  aStart: number,
  bView: DataView,
  bStart: number,
  count: number,
): boolean {
  if (count < 4) {
    for (let i = 0; i < count; i++) {
      if (aView.getInt8(aStart + i) !== bView.getInt8(bStart + i)) return false;
    }
    return true;
  }
  // As in copyBytes, the last four bytes cover the remainder of the loop.
  const last = count - 4;
  for (let i = 0; i < last; i += 4) {
    const word = aView.getInt32((aStart + i) | 0, true);
    if (word !== bView.getInt32((bStart + i) | 0, true)) return false;
  }
  return aView.getInt32((aStart + last) | 0, true) === bView.getInt32((bStart + last) | 0, true);
}

/**
 * Returns the last four bytes of a name, or 0 if it is shorter. Names stored together often share a prefix, so the
 * suffix distinguishes most of them.
 */
export function tailOf(view: DataView, start: number, count: number): number {
  return count < 4 ? 0 : view.getInt32(start + count - 4, true);
}

/**
 * Larger arrays are not cached. Each holds a single request or value of up to 512 MiB, which must not outlive its use.
 */
const MAX_CACHED_ARRAY_BYTES = 16 * 1024 * 1024;

/** The size of the view cache: enough for the socket buffer, a script's memory and scratch buffers. A power of two. */
const VIEW_CACHE_SIZE = 8;
/** Every Nth array found by a search is promoted to the fast path. This usually selects a frequently used array. */
const PROMOTE_EVERY = 61;

const NO_BYTES: Uint8Array = new Uint8Array(0);
const NO_VIEW: DataView = new DataView(NO_BYTES.buffer);
const arrays = Array.from({ length: VIEW_CACHE_SIZE }, () => NO_BYTES);
const views = arrays.map(() => NO_VIEW);
/** Stored as object fields, because compiled code checks a module-level variable at each use. */
const known = {
  first: NO_BYTES,
  firstView: NO_VIEW,
  second: NO_BYTES,
  secondView: NO_VIEW,
  newest: 0,
  searches: 0,
};

/** Returns a DataView of the same bytes as `bytes`. Views of recently used arrays are cached. */
export function viewOf(bytes: Uint8Array): DataView {
  if (bytes === known.first) return known.firstView;
  return bytes === known.second ? known.secondView : searchView(bytes);
}

function searchView(bytes: Uint8Array): DataView {
  let at = 0;
  while (at < VIEW_CACHE_SIZE && arrays[at] !== bytes) at++;
  if (at === VIEW_CACHE_SIZE) return makeView(bytes);
  if (++known.searches === PROMOTE_EVERY) promote(at);
  return views[at];
}

function makeView(bytes: Uint8Array): DataView {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (bytes.byteLength > MAX_CACHED_ARRAY_BYTES) return view;
  known.newest = (known.newest + 1) & (VIEW_CACHE_SIZE - 1);
  arrays[known.newest] = bytes;
  views[known.newest] = view;
  promote(known.newest);
  return view;
}

function promote(at: number): void {
  known.searches = 0;
  known.second = known.first;
  known.secondView = known.firstView;
  known.first = arrays[at];
  known.firstView = views[at];
}
