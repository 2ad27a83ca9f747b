/** Manages the manifest, the keys and the saved objects of the encrypted cluster `shop`. */
import { randomBytes } from 'node:crypto';
import { eventually } from '#base/testing/eventually.ts';
import type { KubeObject } from '#kube/object.ts';
import { memoryCluster, type Namespace, secret } from '../cluster.ts';
import { kubectl } from '../shell.ts';

/** The kinds that a backup tool restores from their manifests. */
export const RESTORABLE_KINDS = [
  'serviceaccounts',
  'configmaps',
  'secrets',
  'services',
  'networkpolicies',
  'poddisruptionbudgets',
  'statefulsets',
];
export const CLAIMS = 'persistentvolumeclaims';
export const ALL_KINDS = [...RESTORABLE_KINDS, 'pods', CLAIMS];

/** The errors of a request that has lost a race with a controller, or that an earlier mistake prevents. */
const EXPECTED_REFUSAL =
  /\((NotFound|AlreadyExists|Conflict)\)|already exists|exceeded quota|status unknown for quota/;

export interface Spec {
  readonly numShards: number;
  readonly [field: string]: unknown;
}

export class Administrator {
  readonly namespace: Namespace;
  /** The spec that {@link revert} applies. */
  goodSpec: Spec;
  /** The steps that revert the mistakes outside the manifest, oldest first. */
  readonly undo: (() => Promise<unknown>)[] = [];
  /** All saved versions of the objects, by kind. */
  readonly copies = new Map<string, KubeObject[]>();
  adoptClusterId = '';
  #spec: Spec;
  /** The lines of the key file, newest first. */
  readonly #keys: string[] = [];

  constructor(namespace: Namespace, spec: Spec) {
    this.namespace = namespace;
    this.goodSpec = spec;
    this.#spec = spec;
  }

  log(text: string): void {
    console.log(`e2e: ${new Date().toISOString().slice(11, 19)} ${text}`);
  }

  async create(): Promise<void> {
    await this.replaceKey();
    await this.apply();
    await this.namespace.ready('shop');
    await this.namespace.settled('shop');
  }

  /** Applies the manifest with these and all earlier changes. */
  async apply(changes: object = {}): Promise<void> {
    const { adoptClusterId } = this;
    this.#spec = { ...this.#spec, ...changes };
    const storage = {
      encryption: { secretName: 'disk-key' },
      ...(adoptClusterId && { adoptClusterId }),
    };
    this.log(`apply ${JSON.stringify(this.#spec)} ${adoptClusterId}`);
    await this.namespace.apply(memoryCluster('shop', { ...this.#spec, storage }));
  }

  /** Leaves only a new key in the Secret. The revert keeps that key, because stopped members may need it by then. */
  async replaceKey(): Promise<void> {
    const keys = this.#keys;
    keys.unshift(`key-${keys.length} ${randomBytes(32).toString('hex')}`);
    await this.namespace.apply(secret('disk-key', { key: keys[0] }));
    this.undo.push(() => this.namespace.apply(secret('disk-key', { key: keys.join('\n') })));
  }

  async revert(): Promise<void> {
    for (const step of this.undo.splice(0).reverse()) await step();
    this.#spec = this.goodSpec;
    await this.apply();
  }

  /** Finds the cluster's objects by name, because they may have lost their labels and owners. */
  async discover(...kinds: readonly string[]): Promise<KubeObject[]> {
    const all = await this.namespace.list<KubeObject>(kinds.join(','));
    return all.filter(({ metadata }) => metadata.name.startsWith('shop'));
  }

  async saveCopies(): Promise<void> {
    for (const kind of RESTORABLE_KINDS) {
      const all = [...(this.copies.get(kind) ?? []), ...(await this.discover(kind))];
      const versions = new Map(all.map((one) => [one.metadata.resourceVersion, one]));
      this.copies.set(kind, [...versions.values()]);
    }
  }

  /** Runs kubectl, with `items` as its input if there are any. */
  async run(words: readonly string[], items: readonly object[] = []): Promise<void> {
    this.log(`kubectl ${words.join(' ')}`);
    const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
    try {
      await kubectl(['-n', this.namespace.name, ...words], items.length > 0 ? { input } : {});
    } catch (error) {
      const refusal = EXPECTED_REFUSAL.exec(String(error));
      if (refusal === null) throw error;
      this.log(`refused: ${refusal[0]}`);
    }
  }

  /** Deletes the MemoryCluster, and then everything that it leaves except the claims. */
  async deleteAllButClaims(): Promise<void> {
    await this.run(['delete', 'memorycluster', 'shop']);
    await eventually('only the claims are left', 180_000, async () => {
      const left = await this.discover(...RESTORABLE_KINDS, 'pods');
      if (left.length === 0) return true;
      await this.run(['delete', '--ignore-not-found', ...left.map(referenceOf)]);
      return undefined;
    });
  }
}

/** Returns the name of an object for kubectl. */
export function referenceOf({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.name}`;
}
