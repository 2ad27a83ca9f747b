/**
 * Derives the objects of a history Job from those of the cluster's archiver. The Job thus gets the image, location,
 * identity and egress rules that the operator has resolved, but no certificate for the members.
 */
import { ANNOTATIONS, BACKUP_JOB_APP, CONTAINERS, LABELS, PATHS } from '#api/names.ts';
import type { HistoryTask } from '#protocol/backup/archive-tasks.ts';
import {
  fieldAt,
  isRecord,
  itemNamed,
  type KubeObject,
  listAt,
  type ObjectMeta,
  stringAt,
} from '#kube/object.ts';

const TASK_FILE = 'task.json';
const DEADLINE_SECONDS = 3600;
/** Kubernetes deletes a finished Job after this time, in case its creator was killed. */
const TTL_SECONDS = 120;
/** With these labels and annotations, the operator or a selector could mistake the pod for the archiver. */
const OPERATOR_KEYS: ReadonlySet<string> = new Set([
  ...Object.values(LABELS),
  ...Object.values(ANNOTATIONS),
]);
const INHERITED_CONTAINER_FIELDS = [
  'image',
  'imagePullPolicy',
  'env',
  'resources',
  'securityContext',
];

export function historyJob(name: string, archiver: KubeObject): KubeObject {
  const template = fieldAt(archiver, 'spec', 'template');
  const labels = { [LABELS.name]: BACKUP_JOB_APP, [LABELS.backupJob]: name };
  const inherited = (field: 'labels' | 'annotations'): object =>
    Object.fromEntries(
      Object.entries(recordAt(template, 'metadata', field)).filter(
        ([key]) => !OPERATOR_KEYS.has(key),
      ),
    );
  const annotations = {
    ...inherited('annotations'),
    [ANNOTATIONS.defaultContainer]: CONTAINERS.backupJob,
  };
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name, namespace: archiver.metadata.namespace ?? '', labels },
    spec: {
      backoffLimit: 0,
      activeDeadlineSeconds: DEADLINE_SECONDS,
      ttlSecondsAfterFinished: TTL_SECONDS,
      template: {
        metadata: { labels: { ...inherited('labels'), ...labels }, annotations },
        spec: podSpec(name, archiver.metadata.name, recordAt(template, 'spec')),
      },
    },
  };
}

function podSpec(name: string, archiverName: string, spec: Record<string, unknown>): object {
  const archiver = itemNamed(CONTAINERS.archiver, spec, 'containers');
  const container = {
    ...Object.fromEntries(
      INHERITED_CONTAINER_FIELDS.map((field) => [field, fieldAt(archiver, field)]),
    ),
    name: CONTAINERS.backupJob,
    args: [PATHS.backupJobEntry, `${PATHS.task}/${TASK_FILE}`],
    volumeMounts: listAt(archiver, 'volumeMounts').map((mount) => ({
      ...recordAt(mount),
      readOnly: stringAt(mount, 'mountPath') !== PATHS.temporary,
    })),
  };
  const volumes = listAt(spec, 'volumes').map((volume) =>
    stringAt(volume, 'secret', 'secretName') === archiverName
      ? { ...recordAt(volume), secret: { ...recordAt(volume, 'secret'), secretName: name } }
      : volume,
  );
  return {
    ...spec,
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 1,
    containers: [container],
    volumes,
  };
}

/** Allows the archiver's egress, and no ingress. */
export function historyPolicy(job: KubeObject, archiverPolicy: KubeObject): KubeObject {
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: ownedBy(job),
    spec: {
      podSelector: { matchLabels: { [LABELS.backupJob]: job.metadata.name } },
      policyTypes: ['Ingress', 'Egress'],
      egress: listAt(archiverPolicy, 'spec', 'egress'),
    },
  };
}

/** The task is in a Secret because it names a key. */
export function historySecret(job: KubeObject, task: HistoryTask): KubeObject {
  const stringData = { [TASK_FILE]: JSON.stringify(task) };
  return { apiVersion: 'v1', kind: 'Secret', metadata: ownedBy(job), stringData };
}

function ownedBy({ apiVersion, kind, metadata }: KubeObject): ObjectMeta {
  const { name, namespace = '', uid = '' } = metadata;
  return { name, namespace, ownerReferences: [{ apiVersion, kind, name, uid }] };
}

function recordAt(value: unknown, ...path: readonly string[]): Record<string, unknown> {
  const found = fieldAt(value, ...path);
  return isRecord(found) ? found : {};
}
