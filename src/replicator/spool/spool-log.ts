/**
 * Stores a byte stream in encrypted segment files, which are named after their first offset. A segment ends where the
 * next one starts, even if its file is longer. Recovery and truncation therefore only start a new segment.
 */
import { appendFile, mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Sequence } from '#service/concurrency/concurrency.ts';
import { readRange, replaceFile, syncPath } from './files.ts';
import {
  decryptFrame,
  deriveKey,
  encryptFrame,
  findKey,
  FRAME_OVERHEAD_BYTES,
  HEADER_BYTES,
  MAX_FRAME_CONTENT_BYTES,
} from './segment.ts';
import type { Spool } from './spool.ts';

const SEGMENT_NAME = /^\d{16}\.spool$/;
const READ_BYTES = 256 * 1024;

interface Segment {
  readonly start: number;
  readonly path: string;
  /** Null if no key of the spool matches. */
  readonly key: Buffer | null;
  fileBytes: number;
  /** The frame that was read last, from which a sequential read continues. */
  cursor?: { readonly offset: number; readonly filePosition: number };
}

export class SpoolLog {
  /** The offset after the last byte. */
  end = 0;
  /** The bytes before this offset survive a power failure. */
  syncedEnd = 0;
  fileBytes = 0;
  isDamaged = false;
  readonly #spool: Spool;
  readonly #dir: string;
  readonly #segments: Segment[] = [];
  /** The segment that accepts frames; null if the last file may end with a partial frame. */
  #active: (Segment & { readonly key: Buffer }) | null = null;
  readonly #operations = new Sequence();

  private constructor(spool: Spool, name: string) {
    this.#spool = spool;
    this.#dir = join(spool.dir, name);
    spool.logs.set(name, this);
  }

  static async open(spool: Spool, name: string): Promise<SpoolLog> {
    const log = new SpoolLog(spool, name);
    await log.#recover();
    return log;
  }

  get start(): number {
    return this.#segments[0]?.start ?? this.end;
  }

  /** Returns false, and stores nothing, if the spool is full. */
  append(bytes: Buffer): Promise<boolean> {
    return this.#operations.run(async () => {
      const fileBytes =
        bytes.length + Math.ceil(bytes.length / MAX_FRAME_CONTENT_BYTES) * FRAME_OVERHEAD_BYTES;
      let segment = this.#active;
      if (segment === null || segment.fileBytes >= this.#spool.segmentBytes) {
        segment = await this.#startSegment(this.end);
      }
      if (fileBytes + HEADER_BYTES > this.#spool.freeBytes) return false;
      const frames: Buffer[] = [];
      for (let at = 0; at < bytes.length; at += MAX_FRAME_CONTENT_BYTES) {
        frames.push(
          encryptFrame(
            segment.key,
            this.end + at,
            bytes.subarray(at, at + MAX_FRAME_CONTENT_BYTES),
          ),
        );
      }
      segment.fileBytes += fileBytes;
      this.fileBytes += fileBytes;
      this.#active = null;
      await appendFile(segment.path, Buffer.concat(frames));
      this.#active = segment;
      this.end += bytes.length;
      return true;
    });
  }

  sync(): Promise<void> {
    return this.#operations.run(() => this.#sync());
  }

  /** Returns at least one byte from `offset` on, and none from `limit` on. The log must contain that range. */
  read(offset: number, limit: number): Promise<Buffer> {
    return this.#operations.run(async () => {
      const index = this.#segments.findLastIndex(({ start }) => start <= offset);
      const end = Math.min(limit, this.#segments[index + 1]?.start ?? this.end);
      const bytes = index < 0 ? null : await readSegment(this.#segments[index], offset, end);
      if (bytes !== null && bytes.length > 0) return bytes;
      this.isDamaged = true;
      throw new Error(`the spool is damaged at offset ${offset}, or its key has changed`);
    });
  }

  /** Discards the bytes from `offset` on. */
  truncate(offset: number): Promise<void> {
    return this.#operations.run(async () => {
      await this.#startSegment(offset);
    });
  }

  /** Discards all bytes. The next byte gets `offset`. */
  reset(offset: number): Promise<void> {
    return this.#operations.run(async () => {
      this.#active = null;
      while (this.#segments.length > 0) await this.#remove(this.#segments[0]);
      await this.#startSegment(offset);
    });
  }

  /** Deletes the segments that end at or before `offset`. */
  release(offset: number): Promise<void> {
    return this.#operations.run(async () => {
      while (this.#segments.length > 1 && this.#segments[1].start <= offset)
        await this.#remove(this.#segments[0]);
    });
  }

  async #recover(): Promise<void> {
    await mkdir(this.#dir, { recursive: true });
    for (const name of (await readdir(this.#dir)).filter((one) => SEGMENT_NAME.test(one)).sort()) {
      const path = join(this.#dir, name);
      const key = findKey(this.#spool.keys, await readRange(path, 0, HEADER_BYTES));
      const { size } = await stat(path);
      this.#segments.push({ start: Number.parseInt(name, 10), path, key, fileBytes: size });
      this.fileBytes += size;
    }
    const last = this.#segments.at(-1);
    if (last === undefined) return;
    this.end = last.start;
    for (let length = -1; length !== 0; this.end += length) {
      length = (await readSegment(last, this.end, Infinity)).length;
    }
    await this.#sync();
  }

  async #sync(): Promise<void> {
    const last = this.#segments.at(-1);
    if (last !== undefined && this.syncedEnd < this.end) await syncPath(last.path);
    this.syncedEnd = this.end;
  }

  async #startSegment(start: number): Promise<Segment & { readonly key: Buffer }> {
    await this.#removeFrom(start);
    await this.#sync();
    const { key, header } = deriveKey(this.#spool.keys[0]);
    const path = join(this.#dir, `${String(start).padStart(16, '0')}.spool`);
    await replaceFile(path, header);
    this.#active = { start, path, key, fileBytes: HEADER_BYTES };
    this.#segments.push(this.#active);
    this.fileBytes += HEADER_BYTES;
    this.end = start;
    this.syncedEnd = start;
    return this.#active;
  }

  /** Removes the newest segment first, so that a crash leaves no gap. */
  async #removeFrom(offset: number): Promise<void> {
    this.#active = null;
    for (const segment of this.#segments.filter(({ start }) => start > offset).reverse()) {
      await this.#remove(segment);
      this.end = segment.start;
    }
    // The caller replaces this file atomically. Deleting it could expose the truncated end of the previous segment.
    const last = this.#segments.at(-1);
    if (last?.start === offset) this.#forget(last);
  }

  async #remove(segment: Segment): Promise<void> {
    await rm(segment.path, { force: true });
    this.#forget(segment);
  }

  #forget(segment: Segment): void {
    this.#segments.splice(this.#segments.indexOf(segment), 1);
    this.fileBytes -= segment.fileBytes;
  }
}

/** Returns a prefix of the range, which is empty if the segment has no valid frame at `from`. */
async function readSegment(segment: Segment, from: number, to: number): Promise<Buffer> {
  const { key, cursor, path } = segment;
  const first = { offset: segment.start, filePosition: HEADER_BYTES };
  let { offset, filePosition } = cursor !== undefined && cursor.offset <= from ? cursor : first;
  const parts: Buffer[] = [];
  for (let previous = -1; parts.length === 0 && offset > previous;) {
    previous = offset;
    let block = await readRange(
      path,
      filePosition,
      Math.min(READ_BYTES, Math.max(0, segment.fileBytes - filePosition)),
    );
    while (offset < to) {
      const content = key && decryptFrame(key, offset, block);
      if (content === null) break;
      segment.cursor = { offset, filePosition };
      if (offset + content.length > from)
        parts.push(content.subarray(Math.max(0, from - offset), to - offset));
      offset += content.length;
      filePosition += content.length + FRAME_OVERHEAD_BYTES;
      block = block.subarray(content.length + FRAME_OVERHEAD_BYTES);
    }
  }
  return Buffer.concat(parts);
}
