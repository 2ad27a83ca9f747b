/**
 * Writes the operator's objects by server-side apply with one field manager. It writes only if something would change,
 * and never overwrites an object with another owner. It also patches a status if it differs.
 */
import { isDeepStrictEqual } from 'node:util';
import { invariant } from '#base/invariant.ts';
import type { KubeClient } from './client.ts';
import { PATCH } from './client.ts';
import { isNotFound, LeftoverError, NameTakenError, ApiError } from './errors.ts';
import { isKindName, pathOf } from './kinds.ts';
import type { KindName } from './kinds.ts';
import { controllerOf, fieldAt, isRecord } from './object.ts';
import type { KubeObject, ObjectMeta } from './object.ts';
import { applyNeeded } from './owned-fields.ts';

export const FIELD_MANAGER = 'holdfast-operator';
export const STATUS_FIELD_MANAGER = 'holdfast-operator-status';

export type ApplyOutcome = 'created' | 'changed' | 'unchanged';

/** Returns true if the operator owns the live object and may write it. */
export type OwnershipTest = (live: KubeObject) => boolean;

/** The usual ownership test, by controller reference. */
export function ownedBy(uid: string): OwnershipTest {
  return (live) =>
    live.metadata.ownerReferences?.some(
      (owner) => owner.uid === uid && owner.controller === true,
    ) === true;
}

/** A metadata patch. `uid` makes it conflict if the object was replaced by another one with the same name. */
export interface MetadataPatch
  extends Pick<
    ObjectMeta,
    'annotations' | 'ownerReferences' | 'finalizers' | 'resourceVersion' | 'managedFields'
  > {
  readonly uid: string;
  readonly labels?: Readonly<Record<string, string | null>>;
}

export interface ApplyObserver {
  applied(kind: string, outcome: ApplyOutcome): void;
}

export interface ApplyLog {
  debug(fields: object, message: string): void;
}

/** Applies desired objects. */
export class Applier {
  readonly #client: KubeClient;
  readonly #observer: ApplyObserver;
  readonly #log: ApplyLog;

  constructor(client: KubeClient, observer: ApplyObserver, log: ApplyLog) {
    this.#client = client;
    this.#observer = observer;
    this.#log = log;
  }

  /**
   * Updates the live object to have the fields of `desired`. `live` is the cached object; if it is undefined, the
   * object is read from the API server. Throws {@link NameTakenError} if the live object fails the `ours` test.
   */
  async apply(
    desired: KubeObject,
    live: KubeObject | undefined,
    ours: OwnershipTest,
  ): Promise<{ outcome: ApplyOutcome; object: KubeObject }> {
    invariant(isKindName(desired.kind), `kind ${desired.kind} is a known kind`);
    const { name, namespace = '' } = desired.metadata;
    const present = live ?? (await this.#client.find(desired.kind, namespace, name));
    const owner = controllerOf(desired);
    // An object that is adopted must pass the test once it has the desired owner.
    const adopted =
      present && owner && isAbandoned(present, owner.name)
        ? { ...present, metadata: { ...present.metadata, ownerReferences: [owner] } }
        : present;
    if (present !== undefined && !ours(adopted ?? present)) {
      if (isLeftover(present, desired)) throw new LeftoverError(desired.kind, name);
      throw new NameTakenError(desired.kind, name);
    }
    if (present !== undefined) {
      const reason = applyNeeded(desired, present, FIELD_MANAGER);
      if (reason === null) {
        this.#observer.applied(desired.kind, 'unchanged');
        return { outcome: 'unchanged', object: present };
      }
      this.#log.debug({ kind: desired.kind, namespace, name, reason }, 'applying a change');
      if (reason === 'managedFields') await this.#takeOverFields(desired.kind, namespace, name);
    }
    // A cached object can still show an owner that `--cascade=orphan` has removed.
    const current =
      live && owner ? await this.#client.find(desired.kind, namespace, name) : present;
    if (current !== undefined && controllerOf(current)?.uid !== owner?.uid)
      await this.#checkOwner(desired);
    const uid = present?.metadata.uid;
    const body: KubeObject =
      // With the uid, an object that was deleted meanwhile causes a conflict instead of being silently recreated.
      uid === undefined ? desired : { ...desired, metadata: { ...desired.metadata, uid } };
    const object = await this.#client.request<KubeObject>({
      method: 'PATCH',
      path: pathOf(desired.kind, namespace, name),
      query: { fieldManager: FIELD_MANAGER, force: 'true' },
      contentType: PATCH.apply,
      body,
    });
    const outcome = present === undefined ? 'created' : 'changed';
    this.#observer.applied(desired.kind, outcome);
    return { outcome, object };
  }

  /**
   * Writes `status` if it differs from the status of `object`. Throws on a conflict with a newer version, which the
   * next reconcile sees.
   */
  async patchStatus(
    object: KubeObject,
    status: Readonly<Record<string, unknown>>,
  ): Promise<boolean> {
    invariant(isKindName(object.kind), `kind ${object.kind} is a known kind`);
    const wanted: unknown = JSON.parse(JSON.stringify(status));
    if (isDeepStrictEqual(wanted, fieldAt(object, 'status'))) return false;
    const { name, namespace = '', resourceVersion } = object.metadata;
    await this.#client.request({
      method: 'PATCH',
      path: pathOf(object.kind, namespace, name, 'status'),
      query: { fieldManager: STATUS_FIELD_MANAGER },
      contentType: PATCH.merge,
      body: {
        metadata: { resourceVersion },
        status: mergeDifference(fieldAt(object, 'status'), wanted),
      },
    });
    this.#observer.applied(`${object.kind}/status`, 'changed');
    return true;
  }

  /** Changes an object's metadata with a merge patch: null removes a label, and a list is replaced entirely. */
  async patchMetadata(
    kind: KindName,
    namespace: string,
    name: string,
    metadata: MetadataPatch,
  ): Promise<KubeObject> {
    const object = await this.#client.request<KubeObject>({
      method: 'PATCH',
      path: pathOf(kind, namespace, name),
      query: { fieldManager: FIELD_MANAGER },
      contentType: PATCH.merge,
      body: { metadata },
    });
    this.#observer.applied(kind, 'changed');
    return object;
  }

  /** Patches the spec of an object that the operator created and does not apply again. */
  async patchSpec(
    kind: KindName,
    namespace: string,
    { name, uid }: { readonly name: string; readonly uid: string },
    spec: Readonly<Record<string, unknown>>,
  ): Promise<KubeObject> {
    const object = await this.#client.request<KubeObject>({
      method: 'PATCH',
      path: pathOf(kind, namespace, name),
      query: { fieldManager: FIELD_MANAGER },
      contentType: PATCH.merge,
      body: { metadata: { uid }, spec },
    });
    this.#observer.applied(kind, 'changed');
    return object;
  }

  /** Requests the pod's eviction. Returns false if a disruption budget currently forbids it. */
  async evict(namespace: string, name: string, uid: string): Promise<boolean> {
    try {
      return await this.#client.evict(namespace, name, uid);
    } catch (error) {
      if (isNotFound(error)) return true;
      throw error;
    }
  }

  /** Writes the labels and owners of `object`. Conflicts if the live object is another version. */
  async repairMetadata(object: KubeObject): Promise<KubeObject> {
    invariant(isKindName(object.kind), `kind ${object.kind} is a known kind`);
    await this.#checkOwner(object);
    const {
      name,
      namespace = '',
      uid = '',
      resourceVersion = '',
      labels = {},
      ownerReferences = [],
    } = object.metadata;
    return await this.patchMetadata(object.kind, namespace, name, {
      uid,
      resourceVersion,
      labels,
      ownerReferences,
    });
  }

  /**
   * The tool that has restored an object manages its fields, so an apply could never remove one. Other kinds are left
   * alone, because their restored fields include some that Kubernetes has assigned, such as a claim's volume.
   */
  async #takeOverFields(kind: KindName, namespace: string, name: string): Promise<void> {
    if (kind !== 'StatefulSet' && kind !== 'Deployment' && kind !== 'Secret') return;
    const {
      uid = '',
      resourceVersion = '',
      managedFields: entries = [],
    } = (await this.#client.find(kind, namespace, name))?.metadata ?? {};
    if (
      entries.some(({ manager, operation }) => manager === FIELD_MANAGER && operation === 'Apply')
    )
      return;
    // These fields are immutable, so their manager has created the object.
    const creator = entries.find(
      ({ fieldsV1 }) =>
        (fieldAt(fieldsV1, 'f:spec', 'f:selector') ?? fieldAt(fieldsV1, 'f:type')) !== undefined,
    );
    if (creator === undefined) return;
    const managedFields = entries.map((one) =>
      one === creator ? { ...one, manager: FIELD_MANAGER, operation: 'Apply' } : one,
    );
    await this.patchMetadata(kind, namespace, name, { uid, resourceVersion, managedFields });
  }

  /**
   * Conflicts unless the owner of `object` exists and is not being deleted. After `--cascade=orphan`, a cache can still
   * show the owner, and Kubernetes would delete every object that it adopts.
   */
  async #checkOwner(object: KubeObject): Promise<void> {
    const { kind = '', name = '', uid } = controllerOf(object) ?? {};
    if (!isKindName(kind)) return;
    const { metadata } =
      (await this.#client.find(kind, object.metadata.namespace ?? '', name)) ?? {};
    if (metadata?.uid !== uid || metadata?.deletionTimestamp !== undefined)
      throw new ApiError(409, 'Conflict', `${kind} ${name} was deleted and adopts no objects`);
  }
}

/** True if `live` has no owner, and its label or else its field manager shows that it was made for this owner. */
export function isAbandoned(live: KubeObject, ownerName: string): boolean {
  const { labels = {}, managedFields = [] } = live.metadata;
  const isOurs =
    labels['app.kubernetes.io/managed-by'] === FIELD_MANAGER ||
    managedFields.some(({ manager }) => manager === FIELD_MANAGER);
  return (
    isOurs &&
    controllerOf(live) === undefined &&
    (labels['holdfast.dev/cluster'] ?? ownerName) === ownerName
  );
}

/** True if `live` belongs to an earlier object with the same kind and name as the owner of `desired`. */
export function isLeftover(live: KubeObject, desired: KubeObject): boolean {
  const owner = controllerOf(live);
  const ours = controllerOf(desired);
  if (owner === undefined || ours === undefined) return false;
  return owner.kind === ours.kind && owner.name === ours.name && owner.uid !== ours.uid;
}

/** The JSON merge patch (RFC 7386) that turns `before` into `after`. */
export function mergeDifference(before: unknown, after: unknown): unknown {
  if (!isRecord(before) || !isRecord(after)) return after;
  const patch: Record<string, unknown> = {};
  for (const name of Object.keys(before)) if (after[name] === undefined) patch[name] = null;
  for (const [name, value] of Object.entries(after)) {
    if (value === undefined || isDeepStrictEqual(before[name], value)) continue;
    patch[name] = mergeDifference(before[name], value);
  }
  return patch;
}
