/**
 * The API server's storage for one namespace: versions, preconditions, validation, finalizers and server-side apply.
 */
import { isDeepStrictEqual } from 'node:util';
import { isKind } from '#api/kinds.ts';
import { describeErrors, parseManifest } from '#api/schema/parse.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { ApiError } from '#kube/errors.ts';
import { KINDS, type KindName } from '#kube/kinds.ts';
import { isRecord, type KubeObject, type ObjectMeta, stringAt } from '#kube/object.ts';
import { mergePatch } from '#kube/testing/fake-api-server.ts';
import { randomUuid } from '../platform/platform.ts';

export const NAMESPACE = 'app';
export const CLAIM = 'PersistentVolumeClaim';
export const CLAIM_PROTECTION = 'kubernetes.io/pvc-protection';
/** Stands for the grace period of a pod that has a node. */
export const KUBELET = 'kubelet';

export type Listener = (before: KubeObject | undefined, after: KubeObject | undefined) => void;

export class Store {
  version = 0;
  readonly listeners = new Set<Listener>();
  readonly #kinds = new Map<string, Map<string, KubeObject>>(
    Object.keys(KINDS).map((kind) => [kind, new Map()]),
  );

  get(kind: string, name: string): KubeObject | undefined {
    return this.#kinds.get(kind)?.get(name);
  }

  list(kind: string): KubeObject[] {
    return [...(this.#kinds.get(kind)?.values() ?? [])];
  }

  /** Returns the objects of the namespace, without Events. */
  all(): KubeObject[] {
    return Object.values(KINDS).flatMap(({ kind, namespaced }) =>
      namespaced && kind !== 'Event' ? this.list(kind) : [],
    );
  }

  require(kind: string, name: string, wanted: Partial<ObjectMeta> = {}): KubeObject {
    const object = this.get(kind, name);
    if (object === undefined) throw new ApiError(404, 'NotFound', `${kind} ${name} not found`);
    for (const field of ['uid', 'resourceVersion'] as const) {
      if (wanted[field] && wanted[field] !== object.metadata[field])
        throw new ApiError(409, 'Conflict', `${kind} ${name} has another ${field}`);
    }
    return object;
  }

  create(body: { kind: string; metadata: ObjectMeta; [field: string]: unknown }): KubeObject {
    const { kind, metadata } = body;
    if (this.get(kind, metadata.name))
      throw new ApiError(409, 'AlreadyExists', `${metadata.name} exists`);
    const { apiVersion, namespaced } = KINDS[kind as KindName];
    const assigned = { uid: randomUuid(), generation: 1, creationTimestamp: timestamp() };
    let object = merged(
      { ...body, apiVersion },
      { metadata: { ...assigned, namespace: namespaced ? NAMESPACE : null } },
    );
    if (kind === CLAIM) {
      const spec = { storageClassName: stringAt(body, 'spec', 'storageClassName') || 'standard' };
      object = merged(object, {
        metadata: { finalizers: [CLAIM_PROTECTION] },
        spec,
        status: { phase: 'Pending' },
      });
    }
    return this.put(object);
  }

  patch({ kind, metadata }: KubeObject, patch: object): KubeObject {
    return this.put(merged(this.require(kind, metadata.name), patch));
  }

  /** Lists are atomic, and the fields that the manager omits now are removed. */
  apply(body: KubeObject, manager: string): KubeObject {
    const { apiVersion: _, kind, metadata, ...content } = body;
    const { name, uid, namespace: _namespace, resourceVersion: _version, ...owned } = metadata;
    const fields = { ...content, metadata: owned };
    const managed = {
      metadata: { managedFields: [{ manager, operation: 'Apply', fieldsV1: fieldsOf(fields) }] },
    };
    if (this.get(kind, name) === undefined) {
      if (uid !== undefined) throw new ApiError(409, 'Conflict', 'uid mismatch');
      return this.create(merged(body, managed));
    }
    const live = this.require(kind, name, metadata);
    const own = live.metadata.managedFields?.find((entry) => entry.manager === manager);
    const rest = without(live, own?.fieldsV1 ?? {}) as KubeObject;
    return this.put(merged(merged(rest, fields), managed));
  }

  delete(object: KubeObject, policy = 'Background'): void {
    const live = this.get(object.kind, object.metadata.name);
    if (live === undefined || isDeleted(live)) return;
    const finalizers = [
      ...(live.metadata.finalizers ?? []),
      ...(policy === 'Orphan' ? ['orphan'] : policy === 'Foreground' ? ['foregroundDeletion'] : []),
      ...(stringAt(live, 'spec', 'nodeName') === '' ? [] : [KUBELET]),
    ];
    this.patch(live, { metadata: { deletionTimestamp: timestamp(), finalizers } });
  }

  release(object: KubeObject, finalizer: string): void {
    const { finalizers = [] } = this.require(object.kind, object.metadata.name).metadata;
    this.patch(object, { metadata: { finalizers: finalizers.filter((one) => one !== finalizer) } });
  }

  /** Removes the object regardless of its finalizers. */
  erase(object: KubeObject): void {
    this.#kinds.get(object.kind)?.delete(object.metadata.name);
    this.version++;
    for (const listener of this.listeners) listener(object, undefined);
  }

  put(object: KubeObject): KubeObject {
    const before = this.get(object.kind, object.metadata.name);
    if (before !== undefined && isDeepStrictEqual(before, object)) return before;
    if (before !== undefined && isDeleted(object) && !object.metadata.finalizers?.length) {
      this.erase(before);
      return object;
    }
    const hasNewSpec = !isDeepStrictEqual(before?.spec, object.spec);
    const error = hasNewSpec || before?.immutable === true ? whyInvalid(before, object) : '';
    if (error !== '') throw new ApiError(422, 'Invalid', error);
    const generation = (before?.metadata.generation ?? 0) + (hasNewSpec ? 1 : 0);
    const after = merged(object, {
      metadata: { generation, resourceVersion: String(++this.version) },
    });
    this.#kinds.get(object.kind)?.set(object.metadata.name, after);
    for (const listener of this.listeners) listener(before, after);
    return after;
  }
}

function whyInvalid(before: KubeObject | undefined, after: KubeObject): string {
  if (isKind(after.kind)) {
    const previous = before && parseManifest(after.kind, before);
    const parsed = parseManifest(
      after.kind,
      after,
      previous?.ok ? { previous: previous.value } : {},
    );
    return parsed.ok ? '' : describeErrors(parsed.errors);
  }
  if (before?.immutable === true && !isDeepStrictEqual(before.data, after.data))
    return 'data is immutable';
  if (before?.kind !== CLAIM) return '';
  for (const field of ['storageClassName', 'volumeName']) {
    if (![stringAt(after, 'spec', field), ''].includes(stringAt(before, 'spec', field)))
      return `${field} is immutable`;
  }
  const growth = (parseQuantity(requestOf(after)) ?? 0) - (parseQuantity(requestOf(before)) ?? 0);
  if (growth === 0) return '';
  if (growth < 0 || stringAt(before, 'status', 'phase') !== 'Bound')
    return 'only a bound claim can grow';
  return stringAt(before, 'spec', 'storageClassName') === 'standard'
    ? ''
    : 'the storageclass must support resize';
}

function fieldsOf(value: unknown): object {
  const entries = isRecord(value) ? Object.entries(value) : [];
  return Object.fromEntries(entries.map(([name, item]) => [`f:${name}`, fieldsOf(item)]));
}

function without(value: unknown, fields: unknown): unknown {
  if (!isRecord(fields)) return value;
  if (!isRecord(value)) return undefined;
  const kept = Object.entries(value)
    .map(([name, item]) => [name, without(item, fields[`f:${name}`])])
    .filter(([, item]) => item !== undefined);
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

export function merged<T>(object: T, patch: object): T {
  return mergePatch(object, patch) as T;
}

export function requestOf(claim: KubeObject): string {
  return stringAt(claim, 'spec', 'resources', 'requests', 'storage');
}

export function isDeleted(object: KubeObject | undefined): boolean {
  return object === undefined || object.metadata.deletionTimestamp !== undefined;
}

export function timestamp(): string {
  return new Date().toISOString().replace(/\.\d+/, '');
}

export function secretText(secret: KubeObject | undefined, key: string): string {
  return Buffer.from(stringAt(secret, 'data', key), 'base64').toString();
}
