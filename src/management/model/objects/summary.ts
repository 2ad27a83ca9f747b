/** Summarizes a custom resource for lists: its readiness, its problems with their remedies, and its main properties. */
import { CONDITIONS } from '#api/conditions/page.ts';
import type { Kind } from '#api/kinds.ts';
import { fieldAt, type KubeObject, listAt, numberAt, stringAt } from '#kube/object.ts';
import type { Finding } from '#management/model/cluster.ts';
import { backupProgress, whyNotRestorable } from '#management/model/progress.ts';
import { size } from '#management/model/units.ts';
import type { ObjectId, SpecVersion } from './change.ts';
import type { Deletion } from './deletion.ts';
import { redactAccessString, redactText } from './redaction.ts';
import type { Spec } from './spec.ts';

export type Readiness = 'Ready' | 'In progress' | 'Needs attention' | 'Deleting';

export interface ObjectSummary extends ObjectId {
  readonly createdAt: string;
  readonly readiness: Readiness;
  readonly findings: readonly Finding[];
  /** By heading. All objects of a kind have the same headings. */
  readonly properties: Readonly<Record<string, string>>;
  /** For a Snapshot, the reason that it cannot be restored. Otherwise null. */
  readonly restoreBlocker: string | null;
}

/** `spec` and `yaml` are redacted. */
export interface ObjectDetail extends ObjectSummary {
  readonly version: SpecVersion;
  readonly spec: Spec;
  readonly yaml: string;
  readonly deletion: Deletion;
}

const PROPERTIES: Readonly<Record<Kind, (object: KubeObject) => Record<string, string>>> = {
  MemoryCluster: () => ({}),
  Snapshot: (snapshot) => ({
    Cluster: sourceClusterOf(snapshot),
    Contents: contentsOf(snapshot),
    Location: stringAt(snapshot, 'status', 'place'),
  }),
  User: ({ spec, status }) => ({
    Permissions: redactAccessString(stringAt(spec, 'accessString')),
    Login: stringAt(spec, 'authenticationMode', 'type'),
    ACLs: listAt(status, 'aclNames').join(', '),
  }),
  ACL: ({ spec, status }) => ({
    Users: listAt(spec, 'userNames').join(', '),
    Clusters: listAt(status, 'clusters').join(', '),
  }),
  ParameterGroup: ({ spec, status }) => ({
    Parameters: Object.keys(fieldAt(spec, 'parameters') ?? {}).join(', '),
    'Without effect': listAt(status, 'inactiveParameters').join(', '),
    Clusters: listAt(status, 'clusters').join(', '),
  }),
  SubnetGroup: ({ spec, status }) => ({
    'Zones or subnets': listAt(spec, 'subnetIds').join(', '),
    Clusters: listAt(status, 'clusters').join(', '),
  }),
};

/** These reasons refer to another condition, or to an option that is turned off. */
const OMITTED_REASONS: ReadonlySet<string> = new Set(['NotAccepted', 'NotAsked', 'NotYet']);

const BACKUP_READINESS = {
  done: 'Ready',
  busy: 'In progress',
  stuck: 'Needs attention',
  failed: 'Needs attention',
} as const;

export function summaryOf(kind: Kind, object: KubeObject): ObjectSummary {
  const { name, namespace = '', creationTimestamp: createdAt = '' } = object.metadata;
  const findings = findingsOf(kind, object);
  const why = kind === 'Snapshot' ? whyNotRestorable(object) : null;
  return {
    kind,
    namespace,
    name,
    createdAt,
    readiness: readinessOf(kind, object, findings),
    findings,
    properties: PROPERTIES[kind](object),
    restoreBlocker: why && redactText(`${name} ${why}`),
  };
}

export function sourceClusterOf({ spec, status }: KubeObject): string {
  return stringAt(status, 'clusterName') || stringAt(spec, 'clusterName');
}

function contentsOf({ status }: KubeObject): string {
  if (stringAt(status, 'completedAt') === '') return '';
  const keys = numberAt(status, 'keys');
  return `${keys.toLocaleString('en')} ${keys === 1 ? 'key' : 'keys'}, ${size(numberAt(status, 'sizeBytes'))}`;
}

function readinessOf(kind: Kind, object: KubeObject, findings: readonly Finding[]): Readiness {
  const { deletionTimestamp, generation = 1 } = object.metadata;
  if (deletionTimestamp !== undefined) return 'Deleting';
  if (numberAt(object, 'status', 'observedGeneration') < generation) return 'In progress';
  if (kind === 'Snapshot') return BACKUP_READINESS[backupProgress(object).state];
  if (findings.length > 0) return 'Needs attention';
  return stringAt(object, 'status', 'phase') === 'modifying' ? 'In progress' : 'Ready';
}

function findingsOf(kind: Kind, object: KubeObject): Finding[] {
  return listAt(object, 'status', 'conditions')
    .filter(
      (one) => stringAt(one, 'status') !== 'True' && !OMITTED_REASONS.has(stringAt(one, 'reason')),
    )
    .map((one) => {
      const [condition, reason] = [stringAt(one, 'type'), stringAt(one, 'reason')];
      const [, remedy] = listAt(CONDITIONS[kind], condition, 'reasons', reason);
      const message = redactText(stringAt(one, 'message'));
      return { condition, reason, message, remedy: stringAt(remedy).replaceAll('`', '') };
    });
}
