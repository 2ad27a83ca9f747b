/** Implements {@link Store} on a bucket of any kind: S3, Google Cloud Storage or Azure Blob Storage. */
import { randomBytes } from 'node:crypto';
import type { Bucket } from './bucket.ts';
import { download } from './download.ts';
import {
  checkName,
  ifMissing,
  isObjectName,
  type ObjectSize,
  type Store,
  StoreError,
  type StoredObject,
} from './store.ts';

const REMOVED_AT_ONCE = 8;
/** Consoles create an empty object with a trailing slash for each folder. */
const HIDDEN_OR_FOLDER = /(^|\/)(\.|$)/;

export class BucketStore implements Store {
  readonly location: string;
  readonly keyId = '';
  readonly #bucket: Bucket;

  constructor(bucket: Bucket) {
    this.#bucket = bucket;
    this.location = bucket.location;
  }

  async create(name: string, size: ObjectSize, content: AsyncIterable<Uint8Array>): Promise<void> {
    checkName(name);
    const writer = randomBytes(16).toString('hex');
    try {
      await this.#bucket.write({ name, size, content, writer });
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      // A request whose response was lost is retried, and may conflict with the object that it created.
      if ((await this.#bucket.writerOf(name).catch(() => '')) !== writer) throw error;
    }
  }

  async *read(name: string, from = 0): AsyncIterable<Uint8Array> {
    checkName(name);
    yield* download(this.#bucket, name, from);
  }

  /** Reads all pages first, because SeaweedFS and rclone do not list in the order of names. */
  async *list(prefix: string, onSkipped?: (name: string) => void): AsyncIterable<StoredObject> {
    const objects = await Array.fromAsync(this.#pages(prefix));
    for (const object of objects.flat().sort((a, b) => (a.name < b.name ? -1 : 1))) {
      if (isObjectName(object.name)) yield object;
      else if (!HIDDEN_OR_FOLDER.test(object.name)) onSkipped?.(object.name);
    }
  }

  async *scan(prefix: string): AsyncIterable<StoredObject> {
    for await (const objects of this.#pages(prefix)) {
      for (const object of objects) if (isObjectName(object.name)) yield object;
    }
  }

  /** Rejects if the store cannot continue a listing, because a restore from a partial listing would omit files. */
  async *#pages(prefix: string): AsyncIterable<readonly StoredObject[]> {
    const bucket = this.#bucket;
    const used = new Set<string>();
    for (let token = ''; ;) {
      used.add(token);
      const current = token;
      const page = await bucket.requests.run('list objects', () => bucket.getPage(prefix, current));
      if (page.token !== null && used.has(page.token)) {
        const how = page.token === '' ? 'without a' : 'with a repeated';
        const why = `the store returned an incomplete listing ${how} continuation token`;
        throw new StoreError('Failed', `cannot list objects in ${this.location}: ${why}`);
      }
      yield page.objects;
      if (page.token === null) return;
      token = page.token;
    }
  }

  async remove(names: readonly string[]): Promise<void> {
    const bucket = this.#bucket;
    for (let at = 0; at < names.length; at += REMOVED_AT_ONCE) {
      const removed = names.slice(at, at + REMOVED_AT_ONCE).map(async (name) => {
        checkName(name);
        await bucket.requests
          .run(`remove ${name}`, () => bucket.delete(name))
          .catch(ifMissing(undefined));
      });
      await Promise.all(removed);
    }
  }

  close(): void {
    this.#bucket.close();
  }
}
