/**
 * A reusable reference to `bytes[start, end)`, with a DataView that uses the same offsets as `bytes`. Callers create
 * one and repoint it, so that reading a value allocates nothing. The owner of the bytes defines how long the range
 * stays valid.
 */
const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(NO_BYTES.buffer);

export class ByteRange {
  bytes: Uint8Array = NO_BYTES;
  view: DataView = NO_VIEW;
  start = 0;
  end = 0;

  /** The length of the range in bytes. */
  get length(): number {
    return this.end - this.start;
  }

  /** Points the range at bytes[start, end). `view` must cover the same bytes as `bytes`. */
  set(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    this.bytes = bytes;
    this.view = view;
    this.start = start;
    this.end = end;
  }

  /** Empties the range and releases its reference to the bytes. */
  clear(): void {
    this.set(NO_BYTES, NO_VIEW, 0, 0);
  }
}
