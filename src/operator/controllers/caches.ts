/** Creates the caches of the watched Kubernetes objects, with their indexes. */
import { aclNameOf } from '#api/acl.ts';
import { LABELS } from '#api/names.ts';
import { Cache } from '#kube/cache.ts';
import { listAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { INDEX, WATCHED } from './context.ts';
import type { Caches, WatchedKind } from './context.ts';

const BY_NAMESPACE = {
  [INDEX.namespace]: ({ metadata }: KubeObject): readonly string[] => [metadata.namespace ?? ''],
};

export function emptyCaches(): Caches {
  const caches = WATCHED.map((kind) => [kind, new Cache(indexersOf(kind))]);
  return Object.fromEntries([...caches, ['ForeignPolicy', new Cache(BY_NAMESPACE)]]) as Caches;
}

function indexersOf(kind: WatchedKind): Record<string, (object: KubeObject) => readonly string[]> {
  const within = (object: KubeObject, names: readonly string[]): readonly string[] =>
    names.filter((name) => name !== '').map((name) => `${object.metadata.namespace ?? ''}/${name}`);
  switch (kind) {
    case 'MemoryCluster':
      return {
        ...BY_NAMESPACE,
        [INDEX.refers]: (object) => within(object, [aclNameOf(object)]),
        [INDEX.standbyOf]: (object) =>
          ['', 'promoted', 'stopped'].includes(stringAt(object, 'status', 'follow', 'phase'))
            ? []
            : [stringAt(object, 'spec', 'follow', 'archive', 'clusterName')],
      };
    case 'ACL':
      return {
        [INDEX.refers]: (object) =>
          within(
            object,
            listAt(object, 'spec', 'userNames').filter((name) => typeof name === 'string'),
          ),
      };
    case 'Snapshot':
      return {
        // A Snapshot that is a copy has the cluster name only in its status.
        [INDEX.refers]: (object) =>
          within(object, [
            stringAt(object, 'spec', 'clusterName') || stringAt(object, 'status', 'clusterName'),
          ]),
      };
    case 'User':
      return BY_NAMESPACE;
    case 'ParameterGroup':
    case 'SubnetGroup':
      return {};
    default:
      return {
        [INDEX.backupJob]: (object) =>
          within(object, [object.metadata.labels?.[LABELS.backupJob] ?? '']),
        [INDEX.archiver]: (object) =>
          within(object, [object.metadata.labels?.[LABELS.archiver] ?? '']),
        [INDEX.replicator]: (object) =>
          within(object, [object.metadata.labels?.[LABELS.replicator] ?? '']),
        [INDEX.placeholder]: (object) =>
          within(object, [object.metadata.labels?.[LABELS.placeholder] ?? '']),
        [INDEX.cluster]: (object) =>
          within(object, [object.metadata.labels?.[LABELS.cluster] ?? '']),
      };
  }
}
