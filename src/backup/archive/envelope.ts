/**
 * Writes and reads chains and ranges: a JSON header and a body, each with a SHA-256 checksum, so that
 * the header can be verified alone. The header's checksum also covers the object name. See FORMAT.md.
 */
import { createHash } from 'node:crypto';
import { ChunkReader } from '#backup/job/chunk-reader.ts';
import { BackupJobError } from '#backup/job/errors.ts';
import { MAGIC_TEXT } from '#backup/store/encrypted-format.ts';
import { type Store, StoreError } from '#backup/store/store.ts';

const MAGIC = 'HFLOGARC';
const VERSION = 1;
const VERSION_AT = 8;
const HEADER_SIZE_AT = 12;
const BODY_SIZE_AT = 16;
const BODY_HASH_AT = 20;
const HEADER_AT = 52;
const HASH_BYTES = 32;
/** Limits the memory that a damaged size field can claim. */
const MAX_HEADER_BYTES = 64 << 20;

interface Head {
  readonly header: unknown;
  readonly sizeBytes: number;
  readonly bodyBytes: number;
  readonly bodyHash: Buffer;
}

export async function writeEnvelope(
  store: Pick<Store, 'create'>,
  name: string,
  header: object,
  body: readonly Uint8Array[],
): Promise<void> {
  const bodyBytes = body.reduce((sum, { length }) => sum + length, 0);
  const head = Buffer.concat([Buffer.alloc(HEADER_AT), Buffer.from(JSON.stringify(header))]);
  head.write(MAGIC);
  head.writeUInt32LE(VERSION, VERSION_AT);
  head.writeUInt32LE(head.length - HEADER_AT, HEADER_SIZE_AT);
  head.writeUInt32LE(bodyBytes, BODY_SIZE_AT);
  head.set(sha256(body), BODY_HASH_AT);
  // oxlint-disable-next-line require-await -- a store takes an asynchronous iterable
  async function* content(): AsyncIterable<Uint8Array> {
    yield Buffer.concat([head, sha256([name, head])]);
    yield* body;
  }
  await store.create(name, head.length + HASH_BYTES + bodyBytes, content());
}

/** Reads and verifies only the header. */
export async function readEnvelopeHeader(store: Store, name: string): Promise<unknown> {
  const reader = new ChunkReader(store.read(name));
  try {
    return (await peekHead(reader, store, name)).header;
  } finally {
    await reader.close();
  }
}

/** Reads and verifies the whole object. */
export async function readEnvelope(
  store: Store,
  name: string,
): Promise<{ readonly header: unknown; readonly body: Uint8Array }> {
  const reader = new ChunkReader(store.read(name));
  try {
    const { header, sizeBytes, bodyBytes, bodyHash } = await peekHead(reader, store, name);
    // The extra byte reveals appended data.
    const pieces = await Array.fromAsync(reader.take(sizeBytes + bodyBytes + 1));
    const body = Buffer.concat(pieces).subarray(sizeBytes);
    if (body.length < bodyBytes) throw damagedObject(store, name, 'it is truncated');
    if (!sha256([body]).equals(bodyHash))
      throw damagedObject(store, name, 'its entries do not match their checksum');
    return { header, body: new Uint8Array(body.buffer, body.byteOffset, body.length) };
  } finally {
    await reader.close();
  }
}

export function damagedObject(store: Store, name: string, why: string): BackupJobError {
  return new BackupJobError('Damaged', `${name} in ${store.location} is damaged: ${why}`);
}

async function peekHead(reader: ChunkReader, store: Store, name: string): Promise<Head> {
  const hashAt = HEADER_AT + headerSizeIn(await reader.peek(HEADER_AT), store, name);
  const sizeBytes = hashAt + HASH_BYTES;
  const head = await reader.peek(sizeBytes);
  if (head.length < sizeBytes) throw damagedObject(store, name, 'it is truncated');
  if (!sha256([name, head.subarray(0, hashAt)]).equals(head.subarray(hashAt)))
    throw damagedObject(store, name, 'its header was altered, or the object was renamed');
  const version = head.readUInt32LE(VERSION_AT);
  if (version !== VERSION) {
    const why = `has version ${version}, which requires a newer Holdfast`;
    throw new BackupJobError('UnsupportedSource', `${name} in ${store.location} ${why}`);
  }
  return {
    header: JSON.parse(head.toString('utf8', HEADER_AT, hashAt)),
    sizeBytes,
    bodyBytes: head.readUInt32LE(BODY_SIZE_AT),
    bodyHash: head.subarray(BODY_HASH_AT, HEADER_AT),
  };
}

function headerSizeIn(start: Buffer, store: Store, name: string): number {
  const text = start.toString('latin1');
  if (text.startsWith(MAGIC_TEXT)) {
    const fix = 'set encryption in the backup location, or pass --key-file';
    throw new StoreError('Denied', `${name} in ${store.location} is encrypted: ${fix}`);
  }
  if (start.length < HEADER_AT) throw damagedObject(store, name, 'it is truncated');
  const sizeBytes = start.readUInt32LE(HEADER_SIZE_AT);
  if (text.startsWith(MAGIC) && sizeBytes <= MAX_HEADER_BYTES) return sizeBytes;
  throw damagedObject(store, name, 'it does not have the format of a log archive');
}

function sha256(pieces: readonly (string | Uint8Array)[]): Buffer {
  const hash = createHash('sha256');
  for (const piece of pieces) hash.update(piece);
  return hash.digest();
}
