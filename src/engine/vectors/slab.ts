/** Allocates short-lived arrays from shared buffers, because a buffer of its own costs an array a call of `malloc`. */
const SLAB_BYTES = 32 * 1024;
const MAX_SHARED_BYTES = SLAB_BYTES / 4;

interface ArrayType<View> {
  readonly BYTES_PER_ELEMENT: number;
  new (buffer: ArrayBuffer, byteOffset: number, length: number): View;
}

let slab = new ArrayBuffer(0);
let freeBytes = 0;

/** Returns an array of zeros. It keeps its whole buffer alive, and the buffer must not be transferred. */
export function slabArray<View>(type: ArrayType<View>, length: number): View {
  const bytes = Math.ceil((length * type.BYTES_PER_ELEMENT) / 8) * 8;
  if (bytes > MAX_SHARED_BYTES) return new type(new ArrayBuffer(bytes), 0, length);
  if (bytes > freeBytes) {
    slab = new ArrayBuffer(SLAB_BYTES);
    freeBytes = SLAB_BYTES;
  }
  freeBytes -= bytes;
  return new type(slab, freeBytes, length);
}
