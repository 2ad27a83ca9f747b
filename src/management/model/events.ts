/** Selects and summarizes the Kubernetes Events of a cluster. */
import { type KubeObject, numberAt, stringAt } from '#kube/object.ts';
import type { EventView } from './cluster.ts';

const SHOWN = 5;
const RECENT_MS = 3_600_000;

/** Returns the last hour's latest events, newest first: all events of the cluster, and warnings of its resources. */
export function latestEvents(
  events: readonly KubeObject[],
  cluster: string,
  nowMs: number,
): readonly EventView[] {
  return clusterEvents(events, cluster)
    .filter(({ time }) => nowMs - Date.parse(time) < RECENT_MS)
    .slice(0, SHOWN);
}

/** Like {@link latestEvents}, without limits. */
export function clusterEvents(
  events: readonly KubeObject[],
  cluster: string,
): readonly EventView[] {
  return events
    .filter((event) => concerns(event, cluster))
    .map(eventView)
    .toSorted((one, other) => Date.parse(other.time) - Date.parse(one.time));
}

/** Returns true if the event is about the cluster. Its resources are named `<cluster>-<shard number>…`. */
export function concerns(event: KubeObject, cluster: string): boolean {
  const name = stringAt(event, 'regarding', 'name');
  if (name === cluster) return stringAt(event, 'regarding', 'kind') === 'MemoryCluster';
  return event['type'] === 'Warning' && isPartOf(name, cluster);
}

function isPartOf(name: string, cluster: string): boolean {
  return name.startsWith(`${cluster}-`) && /^\d{4}\b/.test(name.slice(cluster.length + 1));
}

/** Renames the fields that differ between an Event of the core API and one of `events.k8s.io`. */
export function fromCoreEvent(event: KubeObject): KubeObject {
  const { involvedObject, message, count, lastTimestamp, ...common } = event;
  return {
    ...common,
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    regarding: involvedObject,
    note: message,
    deprecatedCount: count,
    deprecatedLastTimestamp: lastTimestamp,
  };
}

export function eventView(event: KubeObject): EventView {
  const count = numberAt(event, 'series', 'count') || numberAt(event, 'deprecatedCount');
  return {
    time:
      stringAt(event, 'series', 'lastObservedTime') ||
      stringAt(event, 'deprecatedLastTimestamp') ||
      stringAt(event, 'eventTime') ||
      (event.metadata.creationTimestamp ?? ''),
    type: stringAt(event, 'type'),
    reason: stringAt(event, 'reason'),
    about: stringAt(event, 'regarding', 'name'),
    message: `${stringAt(event, 'note')}${count > 1 ? ` (${count} times)` : ''}`,
  };
}
