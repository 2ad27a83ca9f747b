/**
 * Caches the objects of one kind that a Reflector has seen, by key and by index. The objects are shared and must not be
 * modified. Managed fields are kept only for the operator's field manager, because apply compares them, and for edits
 * of pod templates.
 *
 * The cache of client-node 2.0 has no index except the namespace, and keeps the managed fields of all managers.
 */
import { invariant } from '#base/invariant.ts';
import { keyOf, fieldAt, type ManagedFields } from './object.ts';
import type { KubeObject } from './object.ts';

/** Returns the index values of an object. */
export type Indexer = (object: KubeObject) => readonly string[];

/** Field managers whose managed fields the cache keeps. */
const KEPT_MANAGERS: ReadonlySet<string> = new Set(['holdfast-operator']);

/** True if another manager than the operator has set a field in the spec of a pod template, or its update strategy. */
export function editsTemplate({ manager = '', fieldsV1 }: ManagedFields): boolean {
  const spec = fieldAt(fieldsV1, 'f:spec');
  return (
    !KEPT_MANAGERS.has(manager) &&
    (fieldAt(spec, 'f:template', 'f:spec') ?? fieldAt(spec, 'f:updateStrategy')) !== undefined
  );
}

/** Returns a copy of `object` without the managed fields that the operator never reads. */
export function trimmed(object: KubeObject): KubeObject {
  const { managedFields, ...metadata } = object.metadata;
  const kept = managedFields?.filter(
    (entry) =>
      (entry.operation === 'Apply' && KEPT_MANAGERS.has(entry.manager ?? '')) ||
      editsTemplate(entry),
  );
  return {
    ...object,
    metadata:
      kept === undefined || kept.length === 0 ? metadata : { ...metadata, managedFields: kept },
  };
}

/** Objects of one kind by key, and by every named index. */
export class Cache {
  readonly #objects = new Map<string, KubeObject>();
  readonly #indexers: Readonly<Record<string, Indexer>>;
  readonly #indexes = new Map<string, Map<string, Set<string>>>();

  constructor(indexers: Readonly<Record<string, Indexer>> = {}) {
    this.#indexers = indexers;
    for (const name of Object.keys(indexers)) this.#indexes.set(name, new Map());
  }

  get size(): number {
    return this.#objects.size;
  }

  get(key: string): KubeObject | undefined {
    return this.#objects.get(key);
  }

  keys(): readonly string[] {
    return [...this.#objects.keys()];
  }

  all(): readonly KubeObject[] {
    return [...this.#objects.values()];
  }

  /** Returns the objects that have `value` in the index named `index`. */
  by(index: string, value: string): readonly KubeObject[] {
    const entries = this.#indexes.get(index);
    invariant(entries !== undefined, `the cache has an index ${index}`);
    const found: KubeObject[] = [];
    for (const key of entries.get(value) ?? []) {
      const object = this.#objects.get(key);
      if (object !== undefined) found.push(object);
    }
    return found;
  }

  /** Stores `object` and returns the previous version. */
  set(object: KubeObject): KubeObject | undefined {
    const key = keyOf(object);
    const before = this.#objects.get(key);
    if (before !== undefined) this.#unindex(key, before);
    this.#objects.set(key, object);
    for (const [name, indexer] of Object.entries(this.#indexers)) {
      for (const value of indexer(object)) {
        const entries = this.#indexes.get(name);
        const keys = entries?.get(value);
        if (keys === undefined) entries?.set(value, new Set([key]));
        else keys.add(key);
      }
    }
    return before;
  }

  /** Removes the object and returns it. */
  remove(key: string): KubeObject | undefined {
    const before = this.#objects.get(key);
    if (before === undefined) return undefined;
    this.#unindex(key, before);
    this.#objects.delete(key);
    return before;
  }

  #unindex(key: string, object: KubeObject): void {
    for (const [name, indexer] of Object.entries(this.#indexers)) {
      const entries = this.#indexes.get(name);
      for (const value of indexer(object)) {
        const keys = entries?.get(value);
        keys?.delete(key);
        if (keys?.size === 0) entries?.delete(value);
      }
    }
  }
}
