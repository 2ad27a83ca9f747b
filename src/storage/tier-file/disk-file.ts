/**
 * Implements the tier file (`#storage/keyspace/tier/file.ts`) on a disk. It uses direct I/O if the volume allows it, so
 * that cold values take no page cache from the container's memory. A long transfer runs in pieces, each of which holds
 * the thread only briefly for its checksums.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import type { TierFile, TierPlace } from '#storage/keyspace/tier/file.ts';
import { PAGE_BYTES, PageChecksums, PageCipher, type PageSeal, PAYLOAD_BYTES } from './pages.ts';

export const TIER_FILE_NAME = 'cold-values.tier';
const SLOT_PAGES = 1024;
const PIECE_PAGES = 128;
const PIECE_BYTES = PIECE_PAGES * PAGE_BYTES;
/** Enough for all concurrent requests. A buffer takes memory only as far as it was used. */
const POOLED_BUFFERS = 24;
const WASM_PAGE_BYTES = 65_536;
/** The two reserved slots, the write buffers and one segment that is being compacted must fit several times. */
const MIN_SLOTS = 16;
const FULL_CODES = new Set(['ENOSPC', 'EDQUOT', 'EFBIG']);
const { O_CREAT, O_DIRECT, O_EXCL, O_RDWR } = fs.constants;

export interface DiskTierOptions {
  readonly directory: string;
  readonly maxBytes: number;
  readonly isEncrypted: boolean;
  /** Stops the process. No command may continue after it has failed to get a value. */
  readonly fail: (error: Error) => never;
}

/** A request, which covers the pages from `page` to `endPage` of a slot. */
interface Transfer {
  readonly place: TierPlace;
  readonly slot: number;
  /** The caller's bytes, which correspond to `length` bytes at `offset` of the segment. */
  readonly bytes: Uint8Array;
  readonly offset: number;
  readonly length: number;
  readonly endPage: number;
  readonly buffer: Buffer;
  page: number;
  progressMs: number;
}

export class DiskTierFile implements TierFile {
  readonly segmentBytes = SLOT_PAGES * PAYLOAD_BYTES;
  readonly maxSlots: number;
  readonly isDirect: boolean;
  blockedMs = 0;
  readonly #path: string;
  readonly #file: number;
  readonly #seal: PageSeal;
  readonly #fail: (error: Error) => never;
  readonly #buffers: Buffer[] = [];
  readonly #running = new Set<Transfer>();

  /** Replaces the file of an earlier process. Throws if the folder is not writable. */
  constructor({ directory, maxBytes, isEncrypted, fail }: DiskTierOptions) {
    this.maxSlots = Math.max(MIN_SLOTS, Math.floor(maxBytes / (SLOT_PAGES * PAGE_BYTES)));
    this.#seal = isEncrypted ? new PageCipher() : new PageChecksums();
    this.#fail = fail;
    this.#path = join(directory, TIER_FILE_NAME);
    fs.mkdirSync(directory, { recursive: true });
    const direct = O_DIRECT === undefined ? null : this.#createDirect();
    this.isDirect = direct !== null;
    this.#file = direct ?? this.#create(0);
  }

  /** Deletes the file. It stays usable, and the disk frees it when the process ends. */
  remove(): void {
    fs.rmSync(this.#path, { force: true });
  }

  /** No request may be running. */
  close(): void {
    fs.closeSync(this.#file);
  }

  oldestRequestMs(nowMs: number): number {
    let oldestMs = 0;
    for (const { progressMs } of this.#running) oldestMs = Math.max(oldestMs, nowMs - progressMs);
    return oldestMs;
  }

  write(
    place: TierPlace,
    bytes: Uint8Array,
    length: number,
    done: (isWritten: boolean) => void,
  ): void {
    const transfer = this.#begin(place, bytes, 0, length, SLOT_PAGES);
    const next = (): void => {
      const count = this.#sealPiece(transfer);
      fs.write(this.#file, transfer.buffer, 0, count, positionOf(transfer), (error, written) => {
        const isWritten = this.#isWritten(error, written, count);
        if (isWritten && advance(transfer)) next();
        else this.#end(transfer, () => done(isWritten));
      });
    };
    this.#running.add(transfer);
    next();
  }

  writeNow(place: TierPlace, bytes: Uint8Array, length: number): boolean {
    const transfer = this.#begin(place, bytes, 0, length, SLOT_PAGES);
    const startMs = transfer.progressMs;
    try {
      do {
        const count = this.#sealPiece(transfer);
        const written = fs.writeSync(this.#file, transfer.buffer, 0, count, positionOf(transfer));
        if (written < count) return false;
      } while (advance(transfer));
      return true;
    } catch (error) {
      return this.#isWritten(systemErrorOf(error), 0, 1);
    } finally {
      this.#endBlocking(transfer, startMs);
    }
  }

  read(place: TierPlace, offset: number, length: number, into: Uint8Array, done: () => void): void {
    const transfer = this.#beginRead(place, offset, length, into);
    const next = (): void => {
      const count = pieceBytesOf(transfer);
      fs.read(this.#file, transfer.buffer, 0, count, positionOf(transfer), (error, read) => {
        if (error !== null) this.#failWith('TIER_IO_FAILED', error.message);
        this.#openPiece(transfer, read);
        if (advance(transfer)) next();
        else this.#end(transfer, done);
      });
    };
    this.#running.add(transfer);
    next();
  }

  readNow(place: TierPlace, offset: number, length: number, into: Uint8Array): void {
    const transfer = this.#beginRead(place, offset, length, into);
    const startMs = transfer.progressMs;
    try {
      do this.#openPiece(transfer, this.#readPiece(transfer));
      while (advance(transfer));
    } finally {
      this.#endBlocking(transfer, startMs);
    }
  }

  #readPiece(transfer: Transfer): number {
    const count = pieceBytesOf(transfer);
    try {
      return fs.readSync(this.#file, transfer.buffer, 0, count, positionOf(transfer));
    } catch (error) {
      return this.#failWith('TIER_IO_FAILED', systemErrorOf(error).message);
    }
  }

  #create(flags: number): number {
    this.remove();
    return fs.openSync(this.#path, O_RDWR | O_CREAT | O_EXCL | flags, 0o600);
  }

  /** Returns null if the volume has no direct I/O. */
  #createDirect(): number | null {
    try {
      return this.#create(O_DIRECT);
    } catch (error) {
      if (systemErrorOf(error).code === 'EINVAL') return null;
      throw error;
    }
  }

  #beginRead(place: TierPlace, offset: number, length: number, into: Uint8Array): Transfer {
    return this.#begin(place, into, offset, length, Math.ceil((offset + length) / PAYLOAD_BYTES));
  }

  #begin(
    place: TierPlace,
    bytes: Uint8Array,
    offset: number,
    length: number,
    endPage: number,
  ): Transfer {
    const page = Math.floor(offset / PAYLOAD_BYTES);
    const buffer = this.#buffers.pop() ?? this.#allocateBuffers();
    const { slot } = place;
    const progressMs = performance.now();
    return { place, slot, bytes, offset, length, endPage, buffer, page, progressMs };
  }

  #end(transfer: Transfer, done: () => void): void {
    this.#running.delete(transfer);
    this.#buffers.push(transfer.buffer);
    done();
  }

  #endBlocking({ buffer }: Transfer, startMs: number): void {
    this.#buffers.push(buffer);
    this.blockedMs += performance.now() - startMs;
  }

  /** Direct I/O needs aligned buffers, and only WebAssembly memory is aligned. Returns one of the new buffers. */
  #allocateBuffers(): Buffer {
    const pages = (POOLED_BUFFERS * PIECE_BYTES) / WASM_PAGE_BYTES;
    const { buffer } = new WebAssembly.Memory({ initial: pages, maximum: pages, shared: false });
    for (let i = 1; i < POOLED_BUFFERS; i++) {
      this.#buffers.push(Buffer.from(buffer, i * PIECE_BYTES, PIECE_BYTES));
    }
    return Buffer.from(buffer, 0, PIECE_BYTES);
  }

  /** Fills the buffer with the next pages, and returns their length. */
  #sealPiece(transfer: Transfer): number {
    const { place, bytes, length, buffer } = transfer;
    const count = pieceBytesOf(transfer);
    for (let at = 0, { page } = transfer; at < count; at += PAGE_BYTES, page++) {
      const from = Math.min(length, page * PAYLOAD_BYTES);
      const to = Math.min(length, from + PAYLOAD_BYTES);
      buffer.set(bytes.subarray(from, to), at);
      if (to - from < PAYLOAD_BYTES) buffer.fill(0, at + to - from, at + PAYLOAD_BYTES);
      this.#seal.seal(buffer, at, place.id, page);
    }
    return count;
  }

  /** Verifies the pages in the buffer, and copies the requested part of them. */
  #openPiece(transfer: Transfer, readBytes: number): void {
    const { place, bytes, offset, length, buffer } = transfer;
    const count = pieceBytesOf(transfer);
    if (readBytes < count) this.#failWith('TIER_DAMAGED', 'the file is truncated');
    for (let at = 0, { page } = transfer; at < count; at += PAGE_BYTES, page++) {
      if (!this.#seal.open(buffer, at, place.id, page)) {
        this.#failWith('TIER_DAMAGED', `the page at byte ${positionOf(transfer) + at} is damaged`);
      }
      const pageOffset = page * PAYLOAD_BYTES;
      const from = Math.max(offset, pageOffset);
      const to = Math.min(offset + length, pageOffset + PAYLOAD_BYTES);
      buffer.copy(bytes, from - offset, at + from - pageOffset, at + to - pageOffset);
    }
  }

  #isWritten(error: NodeJS.ErrnoException | null, written: number, count: number): boolean {
    if (error === null) return written === count;
    return FULL_CODES.has(error.code ?? '')
      ? false
      : this.#failWith('TIER_IO_FAILED', error.message);
  }

  #failWith(code: string, fault: string): never {
    return this.#fail(Object.assign(new Error(`${this.#path}: ${fault}`), { code }));
  }
}

function positionOf({ slot, page }: Transfer): number {
  return (slot * SLOT_PAGES + page) * PAGE_BYTES;
}

function pieceBytesOf({ page, endPage }: Transfer): number {
  return Math.min(PIECE_PAGES, endPage - page) * PAGE_BYTES;
}

/** Moves to the next piece. Returns false after the last. */
function advance(transfer: Transfer): boolean {
  transfer.page += PIECE_PAGES;
  if (transfer.page >= transfer.endPage) return false;
  transfer.progressMs = performance.now();
  return true;
}

/** Throws any other error again, such as the stack overflow of a script. */
function systemErrorOf(error: unknown): NodeJS.ErrnoException {
  if (error instanceof Error && 'errno' in error) return error as NodeJS.ErrnoException;
  throw error;
}
