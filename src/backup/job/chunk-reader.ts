/** Reads a stream of chunks with lookahead, so that a caller can inspect a header before it decides how to read on. */

export class ChunkReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #buffer: Buffer = Buffer.alloc(0);

  /** The chunks are copied, so the source may reuse them. */
  constructor(source: AsyncIterable<Uint8Array>) {
    this.#chunks = source[Symbol.asyncIterator]();
  }

  /** Returns the next `count` bytes without consuming them, or fewer at the end of the stream. */
  async peek(count: number): Promise<Buffer> {
    while (this.#buffer.length < count) {
      const next = await this.#chunks.next();
      if (next.done === true) break;
      this.#buffer = Buffer.concat([this.#buffer, next.value]);
    }
    return this.#buffer.subarray(0, count);
  }

  /** Yields the next `count` bytes, or fewer at the end of the stream. */
  async *take(count = Infinity): AsyncGenerator<Uint8Array> {
    for (let left = count; left > 0 && (await this.peek(1)).length > 0;) {
      const piece = this.#buffer.subarray(0, Math.min(left, this.#buffer.length));
      this.#buffer = this.#buffer.subarray(piece.length);
      left -= piece.length;
      yield piece;
    }
  }

  async close(): Promise<void> {
    await this.#chunks.return?.();
  }
}
