/**
 * Wraps a store with client-side encryption. Object names, sizes and times stay readable. An object that was modified,
 * truncated or renamed is refused. Unencrypted objects are refused too, because anyone with write access could
 * substitute one for an encrypted object.
 */
import { cut } from './chunks.ts';
import {
  FRAME_BYTES,
  frameAt,
  HEADER_BYTES,
  isKnownVersion,
  ObjectCipher,
  plainSizeOf,
  readHeader,
  SEALED_FRAME_BYTES,
  sealedSizeOf,
} from './encrypted-format.ts';
import type { Keys } from './keys.ts';
import {
  type ObjectSize,
  type Store,
  StoreError,
  type StoredObject,
  StoreKeyError,
} from './store.ts';

export class EncryptedStore implements Store {
  readonly location: string;
  readonly keyId: string;
  readonly keyFingerprint: string;
  readonly #inner: Store;
  readonly #keys: Keys;

  constructor(inner: Store, keys: Keys) {
    this.#inner = inner;
    this.#keys = keys;
    this.location = inner.location;
    this.keyId = keys.currentId;
    this.keyFingerprint = keys.fingerprints[0];
  }

  async create(name: string, size: ObjectSize, content: AsyncIterable<Uint8Array>): Promise<void> {
    const key = this.#keys.byId.get(this.keyId);
    if (key === undefined) throw new StoreError('Failed', `no key ${this.keyId}`);
    const cipher = ObjectCipher.create(name, this.keyId, key);
    const sealedSize = typeof size === 'number' ? sealedSizeOf(size) : size;
    await this.#inner.create(name, sealedSize, seal(cipher, size, content));
  }

  async *read(name: string, from = 0): AsyncIterable<Uint8Array> {
    const whole = this.#inner.read(name)[Symbol.asyncIterator]();
    let content: AsyncIterable<Uint8Array> = { [Symbol.asyncIterator]: () => whole };
    let { number, firstByte } = frameAt(from);
    try {
      const begin = await takeHeader(whole);
      const cipher = this.#cipherOf(name, begin.subarray(0, HEADER_BYTES));
      let rest = begin.subarray(HEADER_BYTES);
      if (number > 0) {
        await whole.return?.();
        content = this.#inner.read(name, HEADER_BYTES + number * SEALED_FRAME_BYTES);
        rest = rest.subarray(0, 0);
      }
      for await (const [frame, isLast] of split(rest, content)) {
        const plain = cipher.open(frame, number, isLast);
        if (plain === null) throw this.#damaged(name, firstByte);
        if (firstByte + plain.length > from) yield plain.subarray(Math.max(0, from - firstByte));
        firstByte += plain.length;
        number += 1;
      }
    } finally {
      await whole.return?.();
    }
  }

  async *list(prefix: string, onSkipped?: (name: string) => void): AsyncIterable<StoredObject> {
    for await (const object of this.#inner.list(prefix, onSkipped)) {
      yield { ...object, sizeBytes: plainSizeOf(object.sizeBytes) };
    }
  }

  async *scan(prefix: string): AsyncIterable<StoredObject> {
    for await (const object of this.#inner.scan(prefix)) {
      yield { ...object, sizeBytes: plainSizeOf(object.sizeBytes) };
    }
  }

  async remove(names: readonly string[]): Promise<void> {
    await this.#inner.remove(names);
  }

  close(): void {
    this.#inner.close();
  }

  #cipherOf(name: string, header: Buffer): ObjectCipher {
    const what = `cannot read ${name} in ${this.location}`;
    const parsed = readHeader(header);
    if (parsed === null) {
      const why =
        'it is not encrypted, or it is damaged. To read an unencrypted backup, omit the key file';
      throw new StoreError('Denied', `${what}: ${why}`);
    }
    if (!isKnownVersion(parsed.version)) {
      throw new StoreError('Failed', `${what}: it was encrypted by a newer version of Holdfast`);
    }
    const { file, byId } = this.#keys;
    const { keyId } = parsed;
    // Objects can need two keys with the same ID, and a key file can list both only under different IDs.
    for (const key of new Set([byId.get(keyId), ...byId.values()])) {
      const cipher = key === undefined ? null : ObjectCipher.of(name, header, key);
      if (cipher !== null) return cipher;
    }
    if (!byId.has(keyId))
      throw new StoreKeyError('Denied', `${what}: its key ${keyId} is not in ${file}`, keyId);
    const why = `the key ${keyId} in ${file} is not the one that encrypted it, or the object was renamed`;
    throw new StoreKeyError('Damaged', `${what}: ${why}`, keyId);
  }

  #damaged(name: string, at: number): StoreError {
    const text = `${name} in ${this.location} is damaged at or after byte ${at}`;
    return new StoreError('Damaged', text);
  }
}

/** Holds each frame back until the next one is complete, because the last frame is encrypted differently. */
async function* seal(
  cipher: ObjectCipher,
  size: ObjectSize,
  content: AsyncIterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  yield cipher.header;
  const bufferBytes = typeof size === 'number' ? Math.min(FRAME_BYTES, size) : FRAME_BYTES;
  const buffers: Buffer[] = [];
  let count = 0;
  const nextBuffer = (): Promise<Buffer> =>
    Promise.resolve((buffers[count % 2] ??= Buffer.allocUnsafeSlow(bufferBytes)));
  let held: Uint8Array = new Uint8Array(0);
  for await (const plain of cut(content, size, FRAME_BYTES, nextBuffer)) {
    if (count > 0) yield* cipher.seal(held, count - 1, false);
    held = plain;
    count += 1;
  }
  yield* cipher.seal(held, Math.max(0, count - 1), true);
}

/** Reads at least the header, or the whole object if it is shorter. */
async function takeHeader(content: AsyncIterator<Uint8Array>): Promise<Buffer> {
  let taken = Buffer.alloc(0);
  while (taken.length < HEADER_BYTES) {
    const next = await content.next();
    if (next.done === true) break;
    taken = Buffer.concat([taken, next.value]);
  }
  return taken;
}

/** Yields each frame, and whether it is the last one. */
async function* split(
  first: Uint8Array,
  content: AsyncIterable<Uint8Array>,
): AsyncIterable<readonly [Uint8Array, boolean]> {
  const frame = Buffer.allocUnsafeSlow(SEALED_FRAME_BYTES);
  let filled = 0;
  const chunks = async function* (): AsyncIterable<Uint8Array> {
    yield first;
    yield* content;
  };
  for await (const chunk of chunks()) {
    for (let at = 0; at < chunk.length;) {
      if (filled === frame.length) {
        yield [frame, false];
        filled = 0;
      }
      if (filled === 0 && chunk.length - at > frame.length) {
        yield [chunk.subarray(at, at + frame.length), false];
        at += frame.length;
        continue;
      }
      const part = chunk.subarray(at, at + frame.length - filled);
      frame.set(part, filled);
      filled += part.length;
      at += part.length;
    }
  }
  yield [frame.subarray(0, filled), true];
}
