/**
 * Reads Holdfast resources through one connection to the API server. Tests poll them twice a second, and starting
 * kubectl for each poll would take a quarter of a CPU from the cluster under test.
 */
import { KINDS } from '#api/kinds.ts';
import { KubeClient } from '#kube/client.ts';
import { chooseCluster } from '#kube/kubeconfig.ts';

let client: KubeClient | undefined;

/** @param resource a name that kubectl accepts, such as `snapshot` or `user.holdfast.dev` */
export async function readResource<T>(
  resource: string,
  namespace: string,
  name: string,
): Promise<T> {
  const [wanted] = resource.toLowerCase().split('.');
  const found = Object.values(KINDS).find(
    ({ kind, plural }) => plural === wanted || kind.toLowerCase() === wanted,
  );
  if (found === undefined) throw new Error(`${resource} is not a Holdfast resource`);
  client ??= new KubeClient({
    config: chooseCluster({ kubeconfig: '', context: '' }).config,
    userAgent: 'holdfast-e2e',
  });
  return (await client.get(found.kind, namespace, name)) as T;
}
