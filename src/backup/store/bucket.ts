/** Defines the operations that each kind of object store provides to {@link BucketStore}. */
import type { Readable } from 'node:stream';
import type { Requests } from './requests.ts';
import type { ObjectSize, StoredObject } from './store.ts';

/**
 * The unit of uploads and downloads, and the limit for a single-request write. With the connection buffers, a backup
 * job uses about eight times this size.
 */
export const PIECE_BYTES = 8 << 20;

/** A bucket or container. All names are relative to the prefix of the location. */
export interface Bucket {
  readonly location: string;
  readonly requests: Requests;
  /** Creates the object unless the name exists. Rejects with `StoreError`, or with the error of the content. */
  write(upload: Upload): Promise<void>;
  /** Returns {@link Upload.writer} of an object; '' if it has none. Rejects with `StoreError`. */
  writerOf(name: string): Promise<string>;
  /** Returns a checksum of the kind that the store keeps. */
  newChecksum(): Checksum;
  /** Returns the checksum of this version of the object; '' if it is unknown. Rejects with `StoreError`. */
  storedChecksum(name: string, version: string): Promise<string>;
  // Each of the next three sends one request. The caller runs it through `requests`.
  getRange(range: WantedRange): Promise<ReceivedRange>;
  /** @param token the token of the previous page; '' for the first page. */
  getPage(prefix: string, token: string): Promise<Page>;
  delete(name: string): Promise<void>;
  close(): void;
}

export interface Upload {
  readonly name: string;
  readonly size: ObjectSize;
  readonly content: AsyncIterable<Uint8Array>;
  /** A random ID in the object's metadata. It lets a writer whose response was lost recognize its own object. */
  readonly writer: string;
}

export interface Checksum {
  update(bytes: Uint8Array): unknown;
  digest(encoding: 'base64'): string;
}

export interface WantedRange {
  readonly name: string;
  readonly first: number;
  /** The last byte, inclusive. It may be past the end of the object. */
  readonly last: number;
  /** The required version; '' accepts any. */
  readonly version: string;
  readonly signal: AbortSignal;
}

export interface ReceivedRange {
  readonly body: Readable;
  /** The Content-Range header; '' if there is none. */
  readonly contentRange: string;
  /** Distinguishes this object from a replacement with the same name. */
  readonly version: string;
}

export interface Page {
  readonly objects: readonly StoredObject[];
  /** The token that requests the next page; null on the last page. */
  readonly token: string | null;
}

/** Converts between object names and the keys below the prefix of a location. */
export class Prefix {
  readonly #text: string;

  constructor(prefix: string) {
    this.#text = prefix === '' ? '' : `${prefix}/`;
  }

  keyOf(name: string): string {
    return this.#text + name;
  }

  nameOf(key: string): string {
    return key.slice(this.#text.length);
  }
}

/** Returns true if the object can be written with a single request. */
export function isOnePiece(size: ObjectSize): size is number {
  return typeof size === 'number' && size <= PIECE_BYTES;
}

/** Returns the size of the pieces of an upload, for a store that allows at most `maxPieces`. */
export function pieceBytesFor(size: ObjectSize, maxPieces: number): number {
  const maxBytes = typeof size === 'number' ? size : 2 * size.estimatedBytes;
  const mebibytes = Math.ceil(maxBytes / maxPieces / (1 << 20));
  return Math.max(PIECE_BYTES, mebibytes * (1 << 20));
}
