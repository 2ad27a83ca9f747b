/** The Kubernetes access that all management operations share: finding clusters, creating objects, optional reads. */
import type { KubeClient } from '#kube/client.ts';
import { ApiError, DeadlineError, errorMessage, isConflict, isNotFound } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ObjectStore } from '#kube/store.ts';
import { describeApiFailure } from '#management/model/api-failure.ts';
import { ManagementError } from './errors.ts';

/** A Kubernetes client and the namespace that operations act in. */
export interface Kube<Client extends ObjectStore = KubeClient> {
  readonly client: Client;
  readonly namespace: string;
  /** The field manager of created objects. It identifies the front end. */
  readonly fieldManager: string;
}

/** The context of the operations that need only objects, and therefore also work in local mode. */
export type Objects = Kube<ObjectStore>;

/** The context of the operations that only read and patch MemoryClusters. */
export interface Clusters {
  readonly client: Pick<ObjectStore, 'get' | 'list' | 'merge'>;
  readonly namespace: string;
}

/** Error codes of node:net, node:tls and node:dns that mean the connection failed. */
const CONNECTION_ERRORS =
  /^(?:E(?:CONN|HOST|NET|TIMEDOUT|NOTFOUND|AI_AGAIN|PROTO|PIPE)|CERT_|ERR_TLS|ERR_SSL|UNABLE_TO|SELF_SIGNED|DEPTH_ZERO|StaleSocket)/;

/** Describes a failed Kubernetes request. Returns null for any other error. */
export function describeKubeError(error: unknown, server: string): string | null {
  if (error instanceof ApiError) return describeApiFailure(error);
  if (error instanceof DeadlineError) return `${server} did not respond: ${error.message}`;
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  return CONNECTION_ERRORS.test(code) ? `cannot reach ${server}: ${errorMessage(error)}` : null;
}

/** Lists the MemoryClusters in `namespace`, or in all namespaces if it is ''. */
export async function listClusters({ client }: Clusters, namespace: string): Promise<KubeObject[]> {
  try {
    return [...(await client.list('MemoryCluster', namespace)).items];
  } catch (error) {
    if (!isNotFound(error)) throw error;
    const message =
      'Holdfast is not installed in this Kubernetes cluster: the MemoryCluster CRD is missing. Install the Helm chart.';
    throw new ManagementError('unavailable', message);
  }
}

/** Returns the named MemoryCluster. If it does not exist, the error lists the alternatives. */
export async function findCluster(kube: Clusters, name: string): Promise<KubeObject> {
  const { client, namespace } = kube;
  try {
    return await client.get('MemoryCluster', namespace, name);
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
  const inNamespace = (await listClusters(kube, namespace)).map(({ metadata }) => metadata.name);
  const elsewhere = await listClusters(kube, '').catch(() => []);
  const namespaces = elsewhere
    .filter(({ metadata }) => metadata.name === name)
    .map(({ metadata }) => metadata.namespace ?? '');
  const hint =
    namespaces.length > 0
      ? `it exists in namespace ${namespaces.join(', ')}`
      : inNamespace.length > 0
        ? `available clusters: ${inNamespace.join(', ')}`
        : 'the namespace has no clusters';
  const message = `MemoryCluster ${name} not found in namespace ${namespace}; ${hint}`;
  throw new ManagementError(namespaces.length > 0 ? 'wrong-namespace' : 'not-found', message);
}

/** Creates the object. It never modifies an existing object with the same name. */
export async function createNew(
  { client, fieldManager }: Objects,
  object: KubeObject,
): Promise<KubeObject> {
  try {
    return await client.create(object, fieldManager);
  } catch (error) {
    throw isConflict(error) ? nameTaken(object.kind, object.metadata.name) : error;
  }
}

export function nameTaken(kind: string, name: string): ManagementError {
  return new ManagementError(
    'already-exists',
    `${kind} ${name} already exists and was not changed: choose another name`,
  );
}

/** Returns the result of `read`. If the Kubernetes request fails, returns null and adds the reason to `hidden`. */
export async function tryRead<T>(
  what: string,
  hidden: string[],
  read: () => Promise<T>,
): Promise<T | null> {
  try {
    return await read();
  } catch (error) {
    const text = describeKubeError(error, 'the API server');
    if (text === null) throw error;
    const line = `${what}: ${text}`;
    if (!hidden.includes(line)) hidden.push(line);
    return null;
  }
}
