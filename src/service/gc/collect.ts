/** Requests garbage collections from V8. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

type Collector = (options?: {
  readonly type: 'minor' | 'major';
  readonly flavor?: 'last-resort';
}) => void;

/** A buffer that survives two minor collections needs a full one, so this exceeds the bytes in flight in a transfer. */
const MINOR_AFTER_BYTES = 2 << 20;

let exposed: Collector | null = null;
let transientBytes = 0;

function collector(): Collector {
  if (exposed === null) {
    setFlagsFromString('--expose-gc');
    exposed = runInNewContext('gc') as Collector;
  }
  return exposed;
}

/**
 * Takes some milliseconds, because keys and values are not on the heap. Unreachable buffers are freed before it returns.
 * V8 would leave them to a background thread, which can wait for long on a busy machine.
 */
export function collectGarbage(): void {
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  collector()();
  setFlagsFromString('--concurrent-array-buffer-sweeping');
}

/** Also returns the heap's free pages to the kernel, which other collections keep. It takes several times as long. */
export function shrinkHeap(): void {
  collector()({ type: 'major', flavor: 'last-resort' });
}

/**
 * Counts bytes that a bulk transfer has passed through short-lived buffers, and frees them with a minor collection.
 * A transfer allocates too few objects to fill the young generation. V8 would therefore free its buffers only in full
 * collections, which would take a third of the transfer's CPU time.
 */
export function countTransientBytes(bytes: number): void {
  transientBytes += bytes;
  if (transientBytes < MINOR_AFTER_BYTES) return;
  transientBytes = 0;
  collector()({ type: 'minor' });
}
