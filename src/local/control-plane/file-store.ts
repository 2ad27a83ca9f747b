/**
 * Stores Kubernetes objects in a folder, one file for each object, and gives them the semantics of the API server. The
 * asynchronous methods are for front ends; the synchronous ones are for the controllers of local mode.
 *
 * Invariants:
 * - A change is on disk before it is visible. Only one process uses the folder.
 * - Stored objects are replaced and never modified, so callers may keep them.
 * - Objects from manifest files are not written to the folder. They are read-only, except for requests of operations.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isKind, type Kind, type ResourceOf } from '#api/kinds.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { ApiError } from '#kube/errors.ts';
import { KINDS, type KindName } from '#kube/kinds.ts';
import { type KubeObject, type ObjectMeta, stringAt } from '#kube/object.ts';
import type { ObjectStore } from '#kube/store.ts';
import { DamagedFileError, readJson, removeFile, writeFile } from '#local/files.ts';
import { admit, asResource, mergePatch, requestedOperations } from './admission.ts';

/** The only namespace that local mode reconciles. */
export const NAMESPACE = 'default';
/** A deleted object of these kinds stays, with a deletionTimestamp, until its controller removes it. */
const FINALIZED_KINDS: ReadonlySet<string> = new Set(['MemoryCluster', 'Snapshot']);
const MAX_EVENTS = 500;

/** Identifies an object. If it has a `uid`, it does not match a successor with the same name. */
export interface ObjectReference {
  readonly kind: string;
  readonly metadata: ObjectMeta;
}

export interface EventNote {
  readonly type: 'Normal' | 'Warning';
  readonly reason: string;
  readonly note: string;
}

export class FileStore implements ObjectStore {
  readonly #directory: string | null;
  readonly #objects = new Map<string, KubeObject>();
  /** The keys of the objects that come from manifest files. */
  readonly #mirrored = new Set<string>();
  /** Starts at the current time, so that the version of a deleted object is not reused after a restart. */
  #version = Date.now();
  /** Called after each patch, for a controller that must see every version of an object. */
  onPatched: (previous: KubeObject, next: KubeObject) => void = () => undefined;

  /**
   * Loads the folder, which is created at the first write. Throws {@link DamagedFileError}.
   * @param directory null to keep all objects in memory.
   */
  constructor(directory: string | null) {
    this.#directory = directory;
    if (directory === null || !existsSync(directory)) return;
    for (const name of readdirSync(directory)) {
      if (!name.endsWith('.json') || name.startsWith('.')) continue;
      const object = readObject(join(directory, name));
      this.#objects.set(keyOf(object), object);
      this.#version = Math.max(this.#version, Number(object.metadata.resourceVersion));
    }
    this.#removeOrphans();
  }

  async get(kind: KindName, namespace: string, name: string): Promise<KubeObject> {
    return this.#require({ kind, metadata: { namespace, name } });
  }

  async list(kind: KindName, namespace: string): Promise<{ items: readonly KubeObject[] }> {
    return { items: this.objects(kind, namespace) };
  }

  async create(object: KubeObject, _fieldManager = ''): Promise<KubeObject> {
    return this.add(object);
  }

  async merge(kind: KindName, namespace: string, name: string, patch: object): Promise<KubeObject> {
    const previous = this.#require({ kind, metadata: { namespace, name } });
    const next = this.#replace(previous, this.admitPatch(previous, patch));
    this.onPatched(previous, next);
    return next;
  }

  /** Validates a patch and returns its result, without storing it. */
  admitPatch(previous: KubeObject, patch: object): KubeObject {
    const request = { metadata: { annotations: requestedOperations(patch) } };
    if (!isDeepStrictEqual(patch, request)) this.#requireWritable(previous);
    const merged = mergePatch(previous, patch) as KubeObject;
    for (const field of ['name', 'namespace', 'uid', 'resourceVersion'] as const) {
      if (stringAt(merged, 'metadata', field) !== previous.metadata[field]) throw stale(previous);
    }
    return admit({ ...merged, kind: previous.kind }, previous);
  }

  /** Validates a new object and returns it with its defaults, without storing it. */
  admitNew(object: KubeObject): KubeObject {
    const admitted = admit(object);
    if (this.#objects.has(keyOf(admitted))) {
      throw new ApiError(409, 'AlreadyExists', `${describe(admitted)} already exists`);
    }
    return withIdentity(admitted);
  }

  async delete(kind: KindName, namespace: string, name: string, uid = ''): Promise<void> {
    const object = this.#requireWritable({ kind, metadata: { namespace, name } });
    const { metadata } = object;
    if (uid !== '' && uid !== metadata.uid) throw stale(object);
    if (!FINALIZED_KINDS.has(kind)) this.remove(object);
    else if (metadata.deletionTimestamp === undefined) {
      this.#put({ ...object, metadata: { ...metadata, deletionTimestamp: timestamp() } });
    }
  }

  /** Returns the objects of a kind in name order; `namespace` '' selects all namespaces. */
  objects(kind: KindName, namespace = NAMESPACE): KubeObject[] {
    return [...this.#objects.values()]
      .filter((one) => one.kind === kind && ['', one.metadata.namespace].includes(namespace))
      .sort((one, other) => (one.metadata.name < other.metadata.name ? -1 : 1));
  }

  /** Like {@link objects}, with the type of the kind. */
  resources<K extends Kind>(kind: K): ResourceOf[K][] {
    return this.objects(kind).map((object) => asResource(kind, object));
  }

  find<K extends Kind>(kind: K, name: string): ResourceOf[K] | undefined {
    const object = this.#current({ kind, metadata: { name } });
    return object === undefined ? undefined : asResource(kind, object);
  }

  /** The synchronous form of {@link create}. */
  add(object: KubeObject): KubeObject {
    const created = this.#put(this.admitNew(object));
    this.#removeOrphans();
    return created;
  }

  /** Replaces the status. Does nothing if the status is unchanged or the object is gone. */
  writeStatus(reference: ObjectReference, status: object): void {
    const object = this.#current(reference);
    if (object === undefined || isDeepStrictEqual(object['status'], asJson(status))) return;
    this.#put({ ...object, status });
  }

  /** Removes an object and the objects that it owns. A controller calls it to complete a deletion. */
  remove(reference: ObjectReference): void {
    const object = this.#current(reference);
    if (object === undefined) return;
    const path = this.#pathOf(object);
    if (path !== null) removeFile(path);
    this.#mirrored.delete(keyOf(object));
    this.#objects.delete(keyOf(object));
    this.#removeOrphans();
  }

  /** Adds an Event about an object. Only the newest Events are kept. */
  recordEvent({ kind, metadata }: ObjectReference, { type, reason, note }: EventNote): void {
    const { name, namespace = NAMESPACE, uid } = metadata;
    this.add({
      apiVersion: KINDS.Event.apiVersion,
      kind: 'Event',
      metadata: { name: `event.${this.#version}`, namespace },
      eventTime: new Date().toISOString().replace('Z', '000Z'),
      regarding: { apiVersion: KINDS.MemoryCluster.apiVersion, kind, namespace, name, uid },
      reportingController: 'holdfast.dev/local',
      action: 'Reconcile',
      type,
      reason,
      note,
    });
    for (const event of this.objects('Event', '').slice(0, -MAX_EVENTS)) this.remove(event);
  }

  /** True if the object comes from a manifest file. */
  isMirrored(reference: ObjectReference): boolean {
    return this.#mirrored.has(keyOf(reference));
  }

  /** True if an object with this kind and name is stored in the folder. */
  isStored(reference: ObjectReference): boolean {
    return this.#objects.has(keyOf(reference)) && !this.isMirrored(reference);
  }

  /** Replaces the objects from manifest files, which are already validated. A stored object is never replaced. */
  mirror(objects: readonly KubeObject[]): void {
    const keys = new Set(objects.map(keyOf));
    for (const [key, object] of this.#objects) {
      if (this.#mirrored.has(key) && !keys.has(key)) this.remove(object);
    }
    for (const object of objects.filter((one) => !this.isStored(one))) {
      const previous = this.#objects.get(keyOf(object));
      this.#mirrored.add(keyOf(object));
      if (previous === undefined) this.#put(withIdentity(object));
      else {
        const annotations = { ...object.metadata.annotations, ...requestedOperations(previous) };
        this.#replace(previous, { ...object, metadata: { ...object.metadata, annotations } });
      }
    }
  }

  /** Stores a new version of an object. Its status and the metadata that the store assigns are kept. */
  #replace(previous: KubeObject, next: KubeObject): KubeObject {
    const { labels, annotations, ownerReferences, finalizers } = next.metadata;
    const isSameSpec = isDeepStrictEqual(previous['spec'], next['spec']);
    const generation = (previous.metadata.generation ?? 1) + (isSameSpec ? 0 : 1);
    const metadata = {
      ...previous.metadata,
      labels,
      annotations,
      ownerReferences,
      finalizers,
      generation,
    };
    const object = asJson({ ...next, metadata, status: previous['status'] }) as KubeObject;
    return isDeepStrictEqual(object, previous) ? previous : this.#put(object);
  }

  #put(object: KubeObject): KubeObject {
    const metadata = { ...object.metadata, resourceVersion: String(++this.#version) };
    const stored = asJson({ ...object, metadata }) as KubeObject;
    const path = this.#pathOf(stored);
    if (path !== null) writeFile(path, `${JSON.stringify(stored, null, 2)}\n`, 0o600);
    this.#objects.set(keyOf(stored), stored);
    return stored;
  }

  #removeOrphans(): void {
    const objects = [...this.#objects.values()];
    const uids = new Set(objects.map(({ metadata }) => metadata.uid));
    for (const object of objects) {
      const { ownerReferences: owners = [] } = object.metadata;
      if (owners.length > 0 && !owners.some(({ uid }) => uids.has(uid))) this.remove(object);
    }
  }

  #current(reference: ObjectReference): KubeObject | undefined {
    const object = this.#objects.get(keyOf(reference));
    const { uid } = reference.metadata;
    return uid === undefined || uid === object?.metadata.uid ? object : undefined;
  }

  #require(reference: ObjectReference): KubeObject {
    const object = this.#current(reference);
    if (object !== undefined) return object;
    throw new ApiError(404, 'NotFound', `${describe(reference)} not found`);
  }

  #requireWritable(reference: ObjectReference): KubeObject {
    if (!this.isMirrored(reference)) return this.#require(reference);
    const message = `${describe(reference)} is defined in a manifest: edit the manifest instead`;
    throw new ApiError(403, 'Forbidden', message);
  }

  /** Returns null if the object has no file. It uses the UID, because a name can be too long for a file name. */
  #pathOf(object: KubeObject): string | null {
    if (this.#directory === null || this.isMirrored(object)) return null;
    return join(this.#directory, `${object.kind}-${object.metadata.uid}.json`);
  }
}

/** Returns the current time in whole seconds, as Kubernetes formats it. */
export function timestamp(): string {
  return `${new Date().toISOString().slice(0, 19)}Z`;
}

/** Parses the object again, so that it gets the defaults of fields that were added after it was written. */
function readObject(path: string): KubeObject {
  const object = readJson(path) as KubeObject;
  if (stringAt(object, 'metadata', 'uid') === '') throw new DamagedFileError(path, 'no uid');
  if (!isKind(object.kind)) return object;
  const parsed = parseManifest(object.kind, object, { unknownFields: 'ignore', mayExist: true });
  if (!parsed.ok) throw new DamagedFileError(path, parsed.errors);
  return { ...object, ...parsed.value };
}

function withIdentity(object: KubeObject): KubeObject {
  const { deletionTimestamp: _, namespace = NAMESPACE, ...given } = object.metadata;
  const assigned = { uid: randomUUID(), generation: 1, creationTimestamp: timestamp() };
  return { ...object, metadata: { ...given, namespace, ...assigned } };
}

/** Returns a copy without undefined fields. */
function asJson(value: object): unknown {
  return JSON.parse(JSON.stringify(value));
}

function keyOf({ kind, metadata: { namespace = NAMESPACE, name } }: ObjectReference): string {
  return `${kind}/${namespace}/${name}`;
}

function describe({ kind, metadata }: ObjectReference): string {
  return `${kind} "${metadata.name}"`;
}

function stale(object: ObjectReference): ApiError {
  return new ApiError(409, 'Conflict', `${describe(object)} has changed: read it again and retry`);
}
