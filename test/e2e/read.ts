/**
 * Reads objects through one connection to the API server. Tests poll them twice a second, and starting kubectl for each
 * poll would take a quarter of a CPU from the cluster under test. Kinds that the operator does not use need kubectl.
 */
import { KubeClient } from '#kube/client.ts';
import { KINDS, type KindName } from '#kube/kinds.ts';
import { chooseCluster } from '#kube/kubeconfig.ts';
import { kubectl } from './shell.ts';

/** Maps the names that kubectl accepts to kinds. For kubectl, `events` is another API group than for the operator. */
const KIND_BY_NAME = new Map<string, KindName>([
  ['pvc', 'PersistentVolumeClaim'],
  ['pdb', 'PodDisruptionBudget'],
]);
for (const kind of Object.keys(KINDS) as KindName[]) {
  if (kind !== 'Event') KIND_BY_NAME.set(kind.toLowerCase(), kind).set(KINDS[kind].plural, kind);
}

function kindOf(resource: string): KindName | undefined {
  return KIND_BY_NAME.get(resource.toLowerCase().split('.')[0]);
}

let client: KubeClient | undefined;

function connect(): KubeClient {
  client ??= new KubeClient({
    config: chooseCluster({ kubeconfig: '', context: '' }).config,
    userAgent: 'holdfast-e2e',
  });
  return client;
}

async function readWithKubectl<T>(namespace: string, ...words: string[]): Promise<T> {
  return JSON.parse(await kubectl(['-n', namespace, 'get', ...words, '-o', 'json'])) as T;
}

/** @param resource a name that kubectl accepts, such as `snapshot` or `user.holdfast.dev` */
export async function readResource<T>(
  resource: string,
  namespace: string,
  name: string,
): Promise<T> {
  const kind = kindOf(resource);
  if (kind === undefined) return readWithKubectl(namespace, resource, name);
  return (await connect().get(kind, namespace, name)) as T;
}

/** @param resources names that kubectl accepts, separated by commas */
export async function listResources<T>(
  resources: string,
  namespace: string,
  labelSelector: string,
): Promise<T[]> {
  const found: T[] = [];
  for (const resource of resources.split(',')) {
    const kind = kindOf(resource);
    const { items } =
      kind === undefined
        ? await readWithKubectl<{ items: T[] }>(namespace, resource, `--selector=${labelSelector}`)
        : await connect().list(kind, namespace, { labelSelector });
    found.push(...(items as T[]));
  }
  return found;
}
