/**
 * Reads Secrets by name and caches them. The operator has permission to get Secrets but not to list or watch them, so
 * callers must poll. A Secret is cached for 20 seconds, which limits how long a rotation or a deletion goes unnoticed.
 * An operator with more than 100 Secrets caches its own for longer, to limit the rate of its requests.
 */
import { ownedBy } from '#kube/apply.ts';
import { trimmed } from '#kube/cache.ts';
import type { KubeClient } from '#kube/client.ts';
import { isNotFound } from '#kube/errors.ts';
import { isRecord } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';

/** Maximum cache ages. */
export const OWN_SECRET_MS = 300_000;
export const REFERENCED_SECRET_MS = 20_000;
const MS_PER_SECRET = 200;

interface Entry {
  readonly object: KubeObject | null;
  readonly readAtMs: number;
}

export class SecretReader {
  readonly #client: Pick<KubeClient, 'get'>;
  readonly #nowMs: () => number;
  readonly #entries = new Map<string, Entry>();
  #sweptAtMs = 0;

  constructor(client: Pick<KubeClient, 'get'>, nowMs: () => number = () => performance.now()) {
    this.#client = client;
    this.#nowMs = nowMs;
  }

  /** The number of cached Secrets. */
  get size(): number {
    return this.#entries.size;
  }

  /**
   * Returns the Secret as read at most `maxAgeMs` ago, or null if it does not exist.
   *
   * @param missingMs how long its absence is cached. By default it is not, because it may be created at any moment.
   */
  async read(
    namespace: string,
    name: string,
    maxAgeMs: number,
    missingMs = 0,
  ): Promise<KubeObject | null> {
    const key = `${namespace}/${name}`;
    const entry = this.#entries.get(key);
    const readAtMs = this.#nowMs();
    const limitMs = entry?.object === null ? missingMs : maxAgeMs;
    if (entry !== undefined && readAtMs - entry.readAtMs < limitMs) return entry.object;
    this.#sweep(readAtMs);
    let object: KubeObject | null = null;
    try {
      object = trimmed(await this.#client.get('Secret', namespace, name));
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
    this.#entries.set(key, { object, readAtMs });
    return object;
  }

  /**
   * Returns the Secret if the object `ownerUid` owns it, otherwise null. A cached Secret of an earlier owner with the
   * same name is read again.
   */
  async readOwned(
    namespace: string,
    name: string,
    ownerUid: string,
    missingMs = 0,
  ): Promise<KubeObject | null> {
    const isOurs = ownedBy(ownerUid);
    const ageMs = Math.min(
      Math.max(REFERENCED_SECRET_MS, this.size * MS_PER_SECRET),
      OWN_SECRET_MS,
    );
    const kept = await this.read(namespace, name, ageMs, missingMs);
    if (kept === null || isOurs(kept)) return kept;
    const fresh = await this.read(namespace, name, 0);
    return fresh !== null && isOurs(fresh) ? fresh : null;
  }

  /** Caches a Secret that the operator has just written. */
  wrote(object: KubeObject): void {
    const { namespace = '', name } = object.metadata;
    this.#entries.set(`${namespace}/${name}`, { object: trimmed(object), readAtMs: this.#nowMs() });
  }

  /** Drops the cached Secret, so that the next read goes to the API server. */
  forget(namespace: string, name: string): void {
    this.#entries.delete(`${namespace}/${name}`);
  }

  /** Drops expired entries, such as those of deleted clusters. */
  #sweep(nowMs: number): void {
    if (nowMs - this.#sweptAtMs < OWN_SECRET_MS) return;
    this.#sweptAtMs = nowMs;
    for (const [key, { readAtMs }] of this.#entries) {
      if (nowMs - readAtMs >= OWN_SECRET_MS) this.#entries.delete(key);
    }
  }
}

/** Returns the decoded bytes of one key of a Secret. */
export function secretBytes(secret: KubeObject | null, key: string): Uint8Array | null {
  const data = secret?.['data'];
  const encoded = isRecord(data) ? data[key] : undefined;
  return typeof encoded === 'string' ? new Uint8Array(Buffer.from(encoded, 'base64')) : null;
}

/** Returns the text of one key of a Secret; '' if it is missing. */
export function secretText(secret: KubeObject | null, key: string): string {
  const bytes = secretBytes(secret, key);
  return bytes === null ? '' : Buffer.from(bytes).toString('utf8');
}
