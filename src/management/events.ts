/** Reads the Kubernetes Events of a namespace. */
import type { KubeClient } from '#kube/client.ts';
import { isForbidden } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { fromCoreEvent } from '#management/model/events.ts';

/**
 * Returns the Events in the form of `events.k8s.io`. A role may permit only the core API for them, as the built-in
 * roles `view` and `edit` do.
 */
export async function listEvents(
  client: KubeClient,
  namespace: string,
): Promise<readonly KubeObject[]> {
  try {
    return (await client.list('Event', namespace)).items;
  } catch (error) {
    if (!isForbidden(error)) throw error;
    const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/events`;
    const list = await client.request<{ items: KubeObject[] | null }>({ method: 'GET', path });
    return (list.items ?? []).map(fromCoreEvent);
  }
}
