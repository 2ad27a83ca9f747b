/** Builds observed states for tests: a cluster at each stage of its life, and helpers that change one aspect of it. */
import { UNFORMED } from '#protocol/admin/testing/status.ts';
import type { BootstrapRecord, MemberStatus, Settings } from '#protocol/admin/wire.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { ANNOTATIONS, LABELS } from '#api/names.ts';
import { parseManifest } from '#api/schema/parse.ts';
import type { KubeObject } from '#kube/object.ts';
import { fieldAt, stringAt } from '#kube/object.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type {
  CertificateState,
  ObservedMember,
  Observed,
  ObservedPod,
} from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import type { Plan } from '#operator/controllers/memorycluster/plan.ts';
import { memberResources } from '#operator/controllers/memorycluster/scheduling/pod-resources.ts';
import { NOTHING_OBSERVED } from '#control/topology/following/inputs.ts';
import { clusterMembers } from '#control/topology/members.ts';
import type { Member } from '#control/topology/members.ts';

export const NOW = '2026-01-01T00:00:00.000Z';
export const CLUSTER_ID = '5f0c0000-0000-4000-8000-000000000001';

const GOOD: CertificateState = { renew: null, notAfter: '2026-04-01T00:00:00.000Z' };
const MISSING: CertificateState = { renew: 'Missing', notAfter: null };

export interface ClusterInput {
  readonly spec?: object;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly generation?: number;
  readonly status?: MemoryClusterStatus;
}

/** Returns the MemoryCluster object as a user would write it. */
function clusterObject(input: ClusterInput): KubeObject {
  return {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'MemoryCluster',
    metadata: {
      name: 'shop',
      namespace: 'app',
      uid: 'uid-shop',
      generation: input.generation ?? 1,
      ...(input.annotations === undefined ? {} : { annotations: input.annotations }),
    },
    spec: { numShards: 1, aclName: 'open-access', ...input.spec },
    ...(input.status === undefined ? {} : { status: input.status }),
  };
}

/** Returns a newly created cluster that has no objects yet. */
export function created(input: ClusterInput = {}): Observed {
  const object = clusterObject(input);
  const cluster = parseManifest('MemoryCluster', object);
  const members = membersOf(input);
  return {
    operator: {
      image: 'holdfast:1',
      version: '0.3.0',
      clusterDomain: 'cluster.local',
      namespace: 'holdfast-system',
      nodeTypes: {},
      subnets: {},
      securityGroups: {},
      userId: 1000,
      goneNodeMs: 30 * 60_000,
      backups: null,
      hasAdmissionPolicy: true,
    },
    object,
    cluster,
    previous: input.status,
    live: new Map(),
    repairs: [],
    certificates: {
      peerCa: null,
      clientCa: null,
      authorities: { peer: null, client: null },
      trusted: '',
      signer: {
        usesOwnCa:
          cluster.ok && cluster.value.spec.tlsEnabled && cluster.value.spec.tls.secretName === '',
        step: null,
        since: '',
        problem: null,
        certificate: 'current',
      },
      serving: MISSING,
      peers: new Map(members.map(({ name }) => [name, MISSING])),
      shown: null,
      given: null,
    },
    encryption: null,
    restore: null,
    snapshots: [],
    archiver: null,
    following: NOTHING_OBSERVED,
    records: new Map(),
    retiring: new Set(),
    retired: new Map(),
    isAdopted: false,
    members: new Map(members.map(({ name }) => [name, silent(name)])),
    placeholders: { pods: new Map(), refusals: new Map(), nodes: [] },
    nodes: new Map(['a', 'b', 'c'].map((name) => [`node-${name}`, `zone-${name}`])),
    nodeAddresses: new Map(),
    zones: ['zone-a', 'zone-b', 'zone-c'],
    isEgressRestricted: false,
    acl: { state: 'open' },
    passwords: [],
    tokenKeys: { signer: null, error: '' },
    groups: { parameters: null, subnets: null },
    settings: null,
    standbyImages: [],
    othersCalm: true,
    podFailures: [],
    outages: [],
    applyErrors: [],
  };
}

export function membersOf(input: ClusterInput): readonly Member[] {
  const shape = { numShards: 1, numReplicasPerShard: 1, ...input.spec };
  return clusterMembers('shop', { ...shape, transactionLog: { copies: 3 } });
}

function silent(name: string): ObservedMember {
  return { name, pod: null, status: null, error: 'the member has no pod', peersHash: '' };
}

/** Adds the objects that the actions apply or create, as the API server would. */
export function withApplied(observed: Observed, actions: readonly Action[]): Observed {
  const live = new Map(observed.live);
  for (const action of actions) {
    if (action.type !== 'apply' && action.type !== 'create') continue;
    const { manifest } = action;
    live.set(`${manifest.kind}/${manifest.metadata.name}`, manifest);
  }
  return { ...observed, live };
}

/** Returns the fields that the scheduler sets on the placeholder pod of this name. */
export type Scheduler = (name: string) => object;

export const SCHEDULED = { spec: { nodeName: 'node-a' } };

/** Creates and deletes placeholder pods as the actions demand. By default, every pod finds a node. */
export function withPlaceholders(
  observed: Observed,
  actions: readonly Action[] = plan(observed, NOW).actions,
  schedule: Scheduler = () => SCHEDULED,
): Observed {
  const names = new Set(observed.placeholders.pods.keys());
  for (const action of actions) {
    if (action.type === 'remove-object' && action.kind === 'Pod') names.delete(action.name);
    if (action.type !== 'create-placeholders') continue;
    for (const { name } of action.requests) {
      if (!observed.placeholders.refusals.has(name)) names.add(name);
    }
  }
  const pods = [...names].map((name): [string, KubeObject] => [
    name,
    { apiVersion: 'v1', kind: 'Pod', metadata: { name }, ...schedule(name) },
  ]);
  return { ...observed, placeholders: { ...observed.placeholders, pods: new Map(pods) } };
}

/** Applies `change` to every claim. */
export function withChangedClaims(
  observed: Observed,
  change: (claim: KubeObject) => KubeObject,
): Observed {
  const live = [...observed.live].map(([key, object]): [string, KubeObject] => [
    key,
    object.kind === 'PersistentVolumeClaim' ? change(object) : object,
  ]);
  return { ...observed, live: new Map(live) };
}

/**
 * Returns a cluster whose CAs, certificates, settings and objects exist and whose members respond. No shard is formed.
 */
export function running(input: ClusterInput = {}): Observed {
  const bare = created(input);
  const members = membersOf(input);
  const issued: Observed = {
    ...bare,
    certificates: {
      ...bare.certificates,
      peerCa: { clusterId: CLUSTER_ID },
      clientCa: { keptBy: [] },
      trusted: 'CA',
      serving: GOOD,
      peers: new Map(members.map(({ name }) => [name, GOOD])),
      shown: { namesMembers: true, notAfter: GOOD.notAfter ?? '' },
      given: null,
    },
    settings: openSettings(1),
  };
  const applied = withApplied(issued, plan(issued, NOW).actions);
  return {
    ...applied,
    members: new Map(
      members.map((member, at) => [
        member.name,
        {
          name: member.name,
          pod: podOf(applied, member, `zone-${'abc'[at % 3]}`),
          status: unformed(member),
          error: '',
          peersHash: '',
        },
      ]),
    ),
  };
}

/** Returns a formed, serving cluster that has applied the settings `revision`. */
export function serving(input: ClusterInput = {}, revision = 1): Observed {
  const base = running(input);
  const members = membersOf(input);
  const records = new Map<string, BootstrapRecord>();
  for (const action of plan(base, NOW).actions) {
    if (action.type !== 'create') continue;
    const shard = action.manifest.metadata.labels[LABELS.shard];
    records.set(
      shard,
      JSON.parse(stringAt(action.manifest, 'data', 'record.json')) as BootstrapRecord,
    );
  }
  const formed: Observed = {
    ...base,
    records,
    settings: openSettings(revision),
    members: new Map(
      members.map((member) => [
        member.name,
        changed(base, member.name, formedStatus(member, records.get(member.shard), revision)),
      ]),
    ),
  };
  const { status, actions } = plan(formed, NOW);
  const hashes = new Map(
    actions.flatMap((action) =>
      action.type === 'put-peers' ? [[action.member, action.hash]] : [],
    ),
  );
  const withHints = [...formed.members.values()].map((observedMember): [string, ObservedMember] => [
    observedMember.name,
    {
      ...observedMember,
      peersHash: hashes.get(observedMember.name) ?? '',
      pod: observedMember.pod && {
        ...observedMember.pod,
        ready: true,
        roleLabel: roleOf(observedMember.name),
      },
    },
  ]);
  // The annotations of `input` were set after the first status was written.
  const previous = input.status ?? { ...status, commands: [] };
  return { ...formed, members: new Map(withHints), previous };
}

function roleOf(member: string): string {
  return member.endsWith('-001') ? 'primary' : member.includes('-l') ? '' : 'replica';
}

export function openSettings(revision: number): Settings {
  const everyone = {
    name: 'default',
    on: true,
    passwordSha256: [],
    noPassword: true,
    accessString: 'on ~* &* +@all',
  };
  return { revision, users: [everyone], parameters: {} };
}

/** Returns a member's observed state with the given status fields overridden. */
export function changed(
  observed: Observed,
  name: string,
  status: Partial<MemberStatus>,
): ObservedMember {
  const observedMember = observed.members.get(name);
  const before = observedMember?.status ?? null;
  if (observedMember === undefined || before === null) throw new Error(`${name} is not running`);
  return { ...observedMember, status: { ...before, ...status } };
}

/** Removes every pod from its node, as if it had not been scheduled yet. */
export function withUnscheduledPods(observed: Observed): Observed {
  const members = [...observed.members].map(([name, member]): [string, ObservedMember] => [
    name,
    { ...member, pod: member.pod && { ...member.pod, node: '' } },
  ]);
  return { ...observed, members: new Map(members) };
}

/** Replaces the observed state of one member. */
export function withMember(observed: Observed, observedMember: ObservedMember): Observed {
  return {
    ...observed,
    members: new Map(observed.members).set(observedMember.name, observedMember),
  };
}

function podOf(observed: Observed, member: Member, zone: string): ObservedPod {
  const set = observed.live.get(`StatefulSet/${member.name}`);
  return {
    name: `${member.name}-0`,
    uid: `pod-${member.name}`,
    ip: '10.0.0.1',
    ready: false,
    readySince: '2025-12-31T00:00:00Z',
    deleting: false,
    specHash: stringAt(set, 'spec', 'template', 'metadata', 'annotations', ANNOTATIONS.specHash),
    claim: `${member.name}-1`,
    roleLabel: '',
    image: 'holdfast:1',
    resources: memberResources(fieldAt(set, 'spec', 'template', 'spec')),
    node: zone.replace('zone', 'node'),
    zone,
    unschedulable: '',
    unscheduledSince: '',
  };
}

function unformed(member: Member): MemberStatus {
  return {
    ...UNFORMED,
    member: member.name,
    memberId: `id-${member.name}`,
    shard: member.shard,
    kind: member.kind,
  };
}

function formedStatus(
  member: Member,
  record: BootstrapRecord | undefined,
  settingsRevision: number,
): Partial<MemberStatus> {
  const isPrimary = member.name.endsWith('-001');
  return {
    clusterId: CLUSTER_ID,
    formed: true,
    record: record ?? null,
    disk: { everFormed: true, healthy: true, freeBytes: 1e9, totalBytes: 2e9 },
    leader: record?.voters[0].memberId ?? '',
    role: isPrimary ? 'primary' : member.kind === 'log' ? 'log' : 'replica',
    ready: true,
    term: 4,
    lease: isPrimary,
    voters: record?.voters.map(({ memberId }) => memberId) ?? [],
    slots: record?.slots.map(([first, last]) => `${first}-${last}`) ?? [],
    followers: isPrimary
      ? (record?.voters ?? [])
          .slice(1)
          .map(({ memberId, name }) => ({ memberId, name, caughtUp: true, lostLog: false }))
      : [],
    settingsRevision,
    quorum: true,
  };
}

/** Summarizes each action as its type and target. */
export function summarizeActions({ actions }: Plan): readonly string[] {
  return actions.map((action) => {
    switch (action.type) {
      case 'apply':
      case 'create':
        return `${action.type} ${action.manifest.kind} ${action.manifest.metadata.name}`;
      case 'make-ca':
        return `${action.type} ${action.ca}`;
      case 'issue':
        return `${action.type} ${action.member ?? 'serving'}`;
      case 'label-pod':
        return `${action.type} ${action.pod} ${action.role}`;
      case 'restart-pod':
        return `${action.type} ${action.pod}${action.force ? ' force' : ''}`;
      case 'change-membership':
        return `${action.type} ${action.member} ${action.change} ${action.memberId}`;
      case 'set-aside':
        return `${action.type} ${action.member} ${action.reason}`;
      case 'store-settings':
        return `${action.type} ${action.settings.revision}`;
      case 'keep-ca':
        return `${action.type} ${action.claims.map(({ name }) => name).join(' ')}`;
      case 'delete-snapshot':
      case 'verify-snapshot':
      case 'mark-retired':
      case 'remove-object':
        return `${action.type} ${action.name}`;
      case 'delete-unbound-claim':
        return `${action.type} ${action.claim.metadata.name}`;
      case 'store-passwords':
      case 'repair-metadata':
      case 'create-placeholders':
      case 'start-backup-job':
      case 'repair-backup-job':
      case 'delete-backup-job':
      case 'divide-slots':
      case 'apply-archiver':
      case 'delete-archiver':
      case 'apply-replicator':
      case 'stop-replicator':
      case 'delete-replicator':
      case 'request-certificate':
      case 'withdraw-certificate':
        return action.type;
      case 'rotate-ca':
      case 'change-signer':
        return `${action.type} ${action.step}`;
      case 'refresh-pod':
        return `${action.type} ${action.pod}`;
      default:
        return `${action.type} ${action.member}`;
    }
  });
}

/** Like `summarizeActions`, but omits the `apply` actions that every plan contains. */
export function plannedChanges(result: Plan): readonly string[] {
  return summarizeActions(result).filter(
    (line) => !line.startsWith('apply ') || line.includes('StatefulSet'),
  );
}

/** Returns the reason of a condition; '' if the condition is absent. */
export function reasonOf(status: MemoryClusterStatus, type: string): string {
  return status.conditions.find((condition) => condition.type === type)?.reason ?? '';
}
