/**
 * Reads Secrets by name and caches them. The operator has permission to get Secrets but not to list or watch them, so
 * callers must poll. Secrets that the operator created are cached for five minutes, because nothing else should write
 * them; a deletion is noticed when the entry expires. A Secret that a user references is cached for 20 seconds, which
 * limits how long a rotation goes unnoticed.
 */
import { ownedBy } from '#kube/apply.ts';
import type { KubeClient } from '#kube/client.ts';
import { isNotFound } from '#kube/errors.ts';
import { isRecord } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';

/** Maximum cache ages. */
export const OWN_SECRET_MS = 300_000;
export const REFERENCED_SECRET_MS = 20_000;

interface Entry {
  readonly object: KubeObject | null;
  readonly readAtMs: number;
}

export class SecretReader {
  readonly #client: Pick<KubeClient, 'get'>;
  readonly #nowMs: () => number;
  readonly #entries = new Map<string, Entry>();

  constructor(client: Pick<KubeClient, 'get'>, nowMs: () => number = () => performance.now()) {
    this.#client = client;
    this.#nowMs = nowMs;
  }

  /** Returns the Secret as read at most `maxAgeMs` ago, or null if it does not exist. */
  async read(namespace: string, name: string, maxAgeMs: number): Promise<KubeObject | null> {
    const key = `${namespace}/${name}`;
    const entry = this.#entries.get(key);
    // A missing Secret may be created at any moment, so its absence is not cached.
    const kept = entry?.object ?? null;
    if (entry !== undefined && kept !== null && this.#nowMs() - entry.readAtMs < maxAgeMs)
      return kept;
    const readAtMs = this.#nowMs();
    let object: KubeObject | null = null;
    try {
      object = await this.#client.get('Secret', namespace, name);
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
  async readOwned(namespace: string, name: string, ownerUid: string): Promise<KubeObject | null> {
    const isOurs = ownedBy(ownerUid);
    const kept = await this.read(namespace, name, OWN_SECRET_MS);
    if (kept === null || isOurs(kept)) return kept;
    const fresh = await this.read(namespace, name, 0);
    return fresh !== null && isOurs(fresh) ? fresh : null;
  }

  /** Caches a Secret that the operator has just written. */
  wrote(object: KubeObject): void {
    const { namespace = '', name } = object.metadata;
    this.#entries.set(`${namespace}/${name}`, { object, readAtMs: this.#nowMs() });
  }

  /** Drops the cached Secret, so that the next read goes to the API server. */
  forget(namespace: string, name: string): void {
    this.#entries.delete(`${namespace}/${name}`);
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
