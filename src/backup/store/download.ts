/**
 * Downloads an object from a bucket in chunks, a few at a time, so that one slow connection does not stall the
 * transfer.
 */
import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { printable } from '#base/printable.ts';
import { type Bucket, PIECE_BYTES } from './bucket.ts';
import { RequestError } from './remote-errors.ts';
import { StoreError } from './store.ts';

const AHEAD = 3;
const RANGE_NOT_SATISFIABLE = 416;

interface Piece {
  readonly bytes: Buffer;
  /** Size of the whole object. */
  readonly sizeBytes: number;
  /** Distinguishes this object from a replacement with the same name. */
  readonly version: string;
}

/** Reads the object from byte `from`. A read from the start is also verified against the store's checksum. */
export async function* download(
  bucket: Bucket,
  name: string,
  from: number,
): AsyncIterable<Uint8Array> {
  const aborting = new AbortController();
  const { signal } = aborting;
  const ahead: Promise<Piece>[] = [];
  const spare: Buffer[] = [];
  try {
    const first = await readPiece(bucket, { name, from, version: '', signal, spare });
    const { sizeBytes, version } = first;
    let next = from + first.bytes.length;
    const sum = from === 0 ? bucket.newChecksum() : null;
    for (let piece: Piece | undefined = first; piece !== undefined; piece = await ahead.shift()) {
      for (; ahead.length < AHEAD && next < sizeBytes; next += PIECE_BYTES) {
        const wanted = readPiece(bucket, { name, from: next, version, signal, spare });
        // The promise is awaited later. Prevent an unhandled rejection until then.
        wanted.catch(() => undefined);
        ahead.push(wanted);
      }
      sum?.update(piece.bytes);
      if (piece.bytes.length > 0) yield piece.bytes;
      spare.push(piece.bytes);
    }
    if (sum !== null) await compare(bucket, name, version, sum.digest('base64'));
  } finally {
    aborting.abort();
  }
}

interface Wanted {
  readonly name: string;
  readonly from: number;
  /** The required version; '' accepts any. */
  readonly version: string;
  readonly signal: AbortSignal;
  /** Buffers that can be reused. */
  readonly spare: Buffer[];
}

/** Reads at most {@link PIECE_BYTES}. After a broken connection, it resumes where it stopped. */
async function readPiece(bucket: Bucket, wanted: Wanted): Promise<Piece> {
  const { name, from, signal } = wanted;
  const spare = wanted.spare.pop();
  let { version } = wanted;
  let bytes: Buffer = Buffer.alloc(0);
  let sizeBytes = 0;
  let filled = 0;
  const ask = async (): Promise<void> => {
    const first = from + filled;
    const last = from + PIECE_BYTES - 1;
    const received = await bucket.getRange({ name, first, last, version, signal });
    const range = /^bytes (\d+)-(\d+)\/(\d+)$/.exec(received.contentRange);
    if (range === null || Number(range[1]) !== first || Number(range[2]) > last) {
      // Some stores ignore the range if the object is empty.
      if (first === 0 && (await isEmpty(received.body))) return;
      received.body.destroy();
      throw new StoreError('Failed', `${bucket.location} did not return the requested byte range`);
    }
    if (version !== '' && received.version !== version) {
      received.body.destroy();
      throw new StoreError('Exists', 'the store returned another version');
    }
    if (filled === 0) {
      const pieceBytes = Number(range[2]) + 1 - from;
      bytes = spare?.subarray(0, pieceBytes) ?? Buffer.allocUnsafeSlow(pieceBytes);
    }
    sizeBytes = Number(range[3]);
    version = received.version;
    const problem = await take(received.body, (chunk) => {
      filled += chunk.copy(bytes, filled);
    });
    if (filled === bytes.length) return;
    const text = `cannot read ${name} in ${bucket.location}: the response ended early${problem}`;
    throw new StoreError('Unreachable', text);
  };
  try {
    await bucket.requests.run(`read ${name}`, ask, signal);
  } catch (error) {
    const { code } = error as StoreError;
    const isAtEnd = error instanceof RequestError && error.status === RANGE_NOT_SATISFIABLE;
    if (isAtEnd && version === '') return { bytes, sizeBytes, version };
    if (code !== 'Exists') throw error;
    const text = `${name} in ${bucket.location} was replaced while it was being read`;
    throw new StoreError('Missing', text, { cause: error });
  }
  return { bytes, sizeBytes, version };
}

/**
 * Passes every chunk of the body to `each`, and returns a description of the error that ended it, or ''. The chunks are
 * small, and async iteration would take twice as long.
 */
async function take(body: Readable, each: (chunk: Buffer) => void): Promise<string> {
  body.on('data', each);
  try {
    await finished(body);
    return '';
  } catch (error) {
    return ` (${(error as NodeJS.ErrnoException).code ?? (error as Error).name})`;
  }
}

async function isEmpty(body: Readable): Promise<boolean> {
  return (await body[Symbol.asyncIterator]().next()).done === true;
}

async function compare(bucket: Bucket, name: string, version: string, sum: string): Promise<void> {
  const stored = await bucket.storedChecksum(name, version);
  if (stored === '' || stored === sum) return;
  const text = `${name} in ${bucket.location} was read with checksum ${sum}, but stored with ${printable(stored)}`;
  throw new StoreError('Damaged', text);
}
