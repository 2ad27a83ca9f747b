/**
 * Reads and writes custom resources on behalf of a caller, and reports failures as the faults of their kind. Every
 * change goes through this file, which refuses objects that the gateway does not manage.
 */
import { aclNameOf } from '#api/acl.ts';
import type { Tag } from '@aws-sdk/client-memorydb';
import { API_VERSION, type Kind, type ResourceOf } from '#api/kinds.ts';
import { ANNOTATIONS, MANAGED_BY_GATEWAY } from '#api/names.ts';
import { describeErrors, parseManifest } from '#api/schema/parse.ts';
import { Fault, invalidValue, throttled } from '#gateway/protocol/fault.ts';
import type { Call } from '#gateway/service.ts';
import { isConflict, isNotFound } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { builtIns } from './built-in.ts';
import { whyReadOnly } from './ownership.ts';
import { encodeTags } from './tag-annotation.ts';

type Resource = ResourceOf[Kind];

const MAX_ATTEMPTS = 10;
const OBJECT_NAME = /^[a-z0-9](?:[-.a-z0-9]{0,251}[a-z0-9])?$/;

/** Returns the kind's name in the MemoryDB API. */
export function nounOf(kind: Kind): string {
  return kind === 'MemoryCluster' ? 'Cluster' : kind;
}

export function stateFault({ kind, metadata }: Resource | KubeObject, reason: string): Fault {
  const noun = nounOf(kind as Kind);
  const code = kind === 'SubnetGroup' ? 'SubnetGroupInUseFault' : `Invalid${noun}StateFault`;
  return new Fault(code, `${noun} ${metadata.name} ${reason}`);
}

export function alreadyExists(kind: Kind, name: string): Fault {
  return new Fault(`${nounOf(kind)}AlreadyExistsFault`, `${nounOf(kind)} ${name} already exists`);
}

/** Returns null if the object does not exist. MemoryDB ignores the case of names. */
export async function find<K extends Kind>(
  call: Call,
  kind: K,
  givenName: string,
): Promise<ResourceOf[K] | null> {
  const name = givenName.toLowerCase();
  if (!OBJECT_NAME.test(name)) return null;
  try {
    return parsed(kind, await call.client.get(kind, call.namespace, name));
  } catch (error) {
    if (!isNotFound(error)) throw error;
    return builtIns(kind).find(({ metadata }) => metadata.name === name) ?? null;
  }
}

export async function get<K extends Kind>(
  call: Call,
  kind: K,
  name: string,
): Promise<ResourceOf[K]> {
  const object = await find(call, kind, name);
  if (object !== null) return object;
  const message = `${nounOf(kind)} ${name} not found in namespace ${call.namespace}`;
  throw new Fault(`${nounOf(kind)}NotFoundFault`, message);
}

/** Like {@link get}, for an object that is about to be used or changed. */
export async function getLive<K extends Kind>(
  call: Call,
  kind: K,
  name: string,
): Promise<ResourceOf[K]> {
  const object = await get(call, kind, name);
  if (isDeleting(object)) throw stateFault(object, 'is being deleted');
  return object;
}

export async function getWritable<K extends Kind>(
  call: Call,
  kind: K,
  name: string,
): Promise<ResourceOf[K]> {
  const object = await getLive(call, kind, name);
  const reason = whyReadOnly(object);
  if (reason !== null) throw stateFault(object, reason);
  return object;
}

/** Returns the named object, or all valid objects of the kind if no name is given. */
export async function list<K extends Kind>(
  call: Call,
  kind: K,
  name = '',
): Promise<ResourceOf[K][]> {
  if (name !== '') return [await get(call, kind, name)];
  const stored = (await call.client.list(kind, call.namespace)).items.flatMap((item) => {
    const result = parseManifest(kind, item, STORED);
    return result.ok ? [result.value] : [];
  });
  const names = new Set(stored.map(nameOf));
  return [...stored, ...builtIns(kind).filter((object) => !names.has(nameOf(object)))];
}

export interface NewObject {
  readonly name: string;
  readonly spec: object;
  readonly tags: readonly Tag[] | undefined;
  readonly annotations?: Readonly<Record<string, string>>;
}

/** Creates the object. If an earlier attempt of the same call has created it, returns that object. */
export async function create<K extends Kind>(
  call: Call,
  kind: K,
  { name: givenName, spec, tags = [], annotations: extra }: NewObject,
): Promise<ResourceOf[K]> {
  const { client, namespace, invocationId } = call;
  const name = givenName.toLowerCase();
  if (builtIns(kind).some((object) => nameOf(object) === name)) throw alreadyExists(kind, name);
  const annotations = {
    ...extra,
    [ANNOTATIONS.managedBy]: MANAGED_BY_GATEWAY,
    [ANNOTATIONS.awsTags]: encodeTags(tags) ?? undefined,
    [ANNOTATIONS.awsInvocation]: invocationId || undefined,
  };
  const metadata = { name, namespace, annotations };
  const object = asJson({ apiVersion: API_VERSION, kind, metadata, spec }) as KubeObject;
  const checked = parseManifest(kind, object);
  if (!checked.ok) throw invalidValue(describeErrors(checked.errors));
  checkName(name);
  try {
    return parsed(kind, await client.create(object, call.fieldManager));
  } catch (error) {
    if (!isConflict(error)) throw error;
    const existing = invocationId === '' ? null : await find(call, kind, name);
    if (existing?.metadata.annotations?.[ANNOTATIONS.awsInvocation] === invocationId)
      return existing;
    throw alreadyExists(kind, name);
  }
}

/** A merge patch: `undefined` keeps a value, and null removes it. */
export interface Change {
  readonly spec?: object;
  readonly annotations?: Readonly<Record<string, string | null>>;
  /** A finalizer that the new spec needs. The operator would add it too late for a deletion that follows at once. */
  readonly finalizer?: string;
}

/** Applies a change that depends on the current object. It is computed again if another writer was first. */
export async function update<K extends Kind>(
  call: Call,
  kind: K,
  name: string,
  change: (current: ResourceOf[K]) => Change,
): Promise<ResourceOf[K]> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const current = await getWritable(call, kind, name);
    const { spec, annotations, finalizer } = change(current);
    const { resourceVersion, finalizers: present = [] } = current.metadata;
    const finalizers = finalizer && [...new Set([...present, finalizer])];
    const patch = asJson({ metadata: { resourceVersion, annotations, finalizers }, spec });
    try {
      return parsed(kind, await call.client.merge(kind, call.namespace, nameOf(current), patch));
    } catch (error) {
      if (!isConflict(error) && !isNotFound(error)) throw error;
    }
  }
  throw throttled(`${nounOf(kind)} ${name} is being changed by other calls: try again`);
}

/** Deletes an object from {@link getWritable}, and returns it marked as deleted. */
export async function remove<Object extends Resource>(call: Call, object: Object): Promise<Object> {
  const { name, uid } = object.metadata;
  try {
    await call.client.delete(object.kind, call.namespace, name, uid);
  } catch (error) {
    // A conflict means that another object has the name now, so this one is gone too.
    if (!isNotFound(error) && !isConflict(error)) throw error;
  }
  const deletionTimestamp = new Date(call.nowMs).toISOString();
  return { ...object, metadata: { ...object.metadata, deletionTimestamp } };
}

/** Deletes an ACL or a group, unless a cluster names it in `field`. */
export async function removeUnused<K extends Kind>(
  call: Call,
  kind: K,
  name: string,
  field: 'aclName' | 'parameterGroupName' | 'subnetGroupName',
): Promise<ResourceOf[K]> {
  const object = await getWritable(call, kind, name);
  const clusters = await list(call, 'MemoryCluster');
  const users = clusters
    .filter((one) => (field === 'aclName' ? aclNameOf(one) : one.spec[field]) === nameOf(object))
    .map(nameOf);
  if (users.length > 0) throw stateFault(object, `is in use by the cluster ${users.join(', ')}`);
  return remove(call, object);
}

/** Returns the name for a new object in lower case. Some kinds have further rules. */
export function checkName(givenName: string): string {
  const name = givenName.toLowerCase();
  if (OBJECT_NAME.test(name) && !/\.[-.]|-\./.test(name)) return name;
  throw invalidValue(
    'a name must have 1 to 253 letters, digits, hyphens and dots, with a letter or digit at both ends and around each dot',
  );
}

export function nameOf({ metadata }: Resource): string {
  return metadata.name;
}

export function isDeleting({ metadata }: Resource): boolean {
  return metadata.deletionTimestamp !== undefined;
}

/** True if the status describes the current spec. This always holds for a built-in object. */
export function isObserved({ metadata, status }: Resource): boolean {
  return (status?.observedGeneration ?? 0) >= (metadata.generation ?? 0);
}

const STORED = { unknownFields: 'ignore', mayExist: true } as const;

function parsed<K extends Kind>(kind: K, object: KubeObject): ResourceOf[K] {
  const result = parseManifest(kind, object, STORED);
  if (result.ok) return result.value;
  throw stateFault(object, `is invalid; fix it with kubectl: ${describeErrors(result.errors)}`);
}

/** Removes the properties whose value is `undefined`. */
function asJson(value: object): object {
  return JSON.parse(JSON.stringify(value)) as object;
}
