/** Declares what the controllers of local mode share, and gives them access to Secrets, Events and backup jobs. */
import type { BackupLocation } from '#api/backups.ts';
import type { Kind, ResourceOf } from '#api/kinds.ts';
import type { Report, Task } from '#protocol/backup/task.ts';
import { errorMessage } from '#kube/errors.ts';
import {
  type JobOptions,
  type JobResult,
  type OpenLocation,
  runJob,
} from '#local/backups/backup-job.ts';
import { resolveLocation } from '#local/backups/location.ts';
import type { ClusterEvent, LocalCluster } from '#local/cluster.ts';
import type { Manifests } from '#local/manifest/manifest.ts';
import type { EventNote, FileStore, ObjectReference } from './file-store.ts';

export type PlaneEvent =
  | ClusterEvent
  | { readonly type: 'ready'; readonly cluster: LocalCluster; readonly afterMs: number }
  /** The start of a cluster failed and will be retried. A `note` reports each new reason. */
  | { readonly type: 'start-failed'; readonly message: string }
  | { readonly type: 'note'; readonly message: string };

export interface PlaneContext {
  readonly store: FileStore;
  /** The data folder. */
  readonly directory: string;
  /** `subject` is the name of a cluster, or `Kind/name` for another object. */
  readonly onEvent?: (subject: string, event: PlaneEvent) => void;
}

/** Stores an Event and reports it. */
export function announce(
  { store, onEvent }: PlaneContext,
  object: ObjectReference,
  event: EventNote,
): void {
  store.recordEvent(object, event);
  onEvent?.(subjectOf(object), { type: 'note', message: event.note });
}

export function subjectOf({ kind, metadata: { name } }: ObjectReference): string {
  return kind === 'MemoryCluster' ? name : `${kind}/${name}`;
}

/** Returns the objects of the store by kind and name. */
export function readObjects(store: FileStore): Manifests {
  const byName = <K extends Kind>(kind: K): ReadonlyMap<string, ResourceOf[K]> =>
    new Map(store.resources(kind).map((object) => [object.metadata.name, object]));
  return {
    clusters: byName('MemoryCluster'),
    users: byName('User'),
    acls: byName('ACL'),
    snapshots: byName('Snapshot'),
    parameterGroups: byName('ParameterGroup'),
    subnetGroups: byName('SubnetGroup'),
    secrets: readSecrets(store),
  };
}

/** Returns all Secrets with decoded values. */
export function readSecrets(store: FileStore): Manifests['secrets'] {
  return new Map(
    store.objects('Secret').map(({ metadata: { name }, data }) => {
      const entries = Object.entries(data as Record<string, string>);
      const decoded = new Map(entries.map(([key, text]) => [key, Buffer.from(text, 'base64')]));
      return [name, { name, data: decoded }];
    }),
  );
}

/** Like {@link runJob}, with the Secrets of the store. Rejects only if `signal` aborts the job. */
export async function runStoreJob<T extends Report['type']>(
  { store, directory }: PlaneContext,
  signal: AbortSignal,
  expected: T,
  build: (open: OpenLocation<BackupLocation>, folder: string) => Task,
  onReport?: JobOptions['onReport'],
): Promise<JobResult<T>> {
  const resolve = (backups: BackupLocation) =>
    resolveLocation(backups, readSecrets(store), (problem) => {
      throw new Error(problem);
    });
  const result = await runJob({ directory, signal, onReport }, expected, (open, folder) =>
    build((backups, prefix) => open(resolve(backups), prefix), folder),
  ).catch((error: unknown) => ({ type: 'failed', code: 'Failed', message: errorMessage(error) }));
  signal.throwIfAborted();
  return result as JobResult<T>;
}
