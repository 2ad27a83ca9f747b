/**
 * Collects the observed state of a MemoryCluster: cached objects, Secrets, zones, users and each member's status. It
 * only reads. A member that does not respond is recorded as such and is not an error.
 */
import { aclNameOf } from '#api/acl.ts';
import { withDefaultLocation } from '#api/default-location.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { ANNOTATIONS, CONTAINERS, LABELS, podName } from '#api/names.ts';
import { itemNamed, keyOf, listAt, stringAt, fieldAt, controllerOf } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { BackupJobs } from '#operator/controllers/backup-job/backup-jobs.ts';
import { INDEX, parsed } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { REFERENCED_SECRET_MS, secretBytes, secretText } from '#operator/controllers/secrets.ts';
import { ENCRYPTION_KEY, encryptionKeyProblem } from '#control/resources/encryption-key.ts';
import type { ObservedNode } from '#control/topology/eligible-nodes.ts';
import { fingerprintsIn } from '#protocol/auth/key-fingerprint.ts';
import type { ArchiverObserver } from './archive/archiver-observer.ts';
import { observeRestore } from './backups/observe-restore.ts';
import { observeSnapshots } from './backups/observe-snapshots.ts';
import { isCompanionDeployed } from './companions/inputs.ts';
import { ARCHIVER_OBJECT, REPLICATOR_OBJECT } from './dependencies.ts';
import type { FollowedCluster, FollowingObserver } from './following/observer.ts';
import { observeGroups } from './groups/observe-groups.ts';
import { memberListOf } from './membership/member-list.ts';
import type { MemberPool } from './membership/member-pool.ts';
import { eligibleZones, nodeAddressOf, type NodeReader, summaryOf } from './membership/nodes.ts';
import { pollPastSwitchover } from './membership/switchover-wait.ts';
import type {
  EncryptionState,
  ObservedMember,
  Observed,
  ApplyError,
  OperatorConfig,
  ObservedPod,
} from './observed.ts';
import type { Inventory } from './records/inventory.ts';
import { recordsOf } from './records/records.ts';
import type { PlaceholderStore } from './scheduling/placeholder-store.ts';
import { memberResources } from './scheduling/pod-resources.ts';
import type { CertificateStore } from './security/certificates.ts';
import { isEgressRestricted } from './security/egress.ts';
import { observeAcl, withAclName } from './security/observe-acl.ts';
import { readPasswords } from './security/password-secret.ts';
import { certificateAddresses } from './security/service-addresses.ts';
import { readSettings } from './security/settings-secret.ts';
import type { TokenKeyReader } from './security/token-keys.ts';
import { areNodesOutdated, outagesOf, silentPods } from './status/outages.ts';
import { claimsOf, SETTLED_MS } from './status/pod-failures.ts';
import type { PodFailureFinder } from './status/pod-failures.ts';

export interface ObserveTools {
  readonly env: ControllerEnv;
  readonly operator: OperatorConfig;
  readonly certificates: CertificateStore;
  readonly members: MemberPool;
  readonly inventory: Inventory;
  readonly nodes: NodeReader;
  readonly placeholders: PlaceholderStore;
  readonly podFailures: PodFailureFinder;
  readonly backupJobs: BackupJobs;
  readonly archiverObserver: ArchiverObserver;
  readonly followingObserver: FollowingObserver;
  readonly tokenKeys: TokenKeyReader;
  /** Lets the reconcile of another cluster start while this one waits for members. */
  readonly release: () => void;
}

/** Returns the current observed state of the cluster `object`. */
export async function observe(
  tools: ObserveTools,
  object: KubeObject,
  applyErrors: readonly ApplyError[],
): Promise<Omit<Observed, 'othersCalm'>> {
  const { env, operator } = tools;
  const { name, namespace = '', uid = '' } = object.metadata;
  const key = `${namespace}/${name}`;
  const settings = await readSettings(env, namespace, name, uid);
  const written = withDefaultLocation(parsed('MemoryCluster', object), operator.backups);
  const cluster = withAclName(written, settings);
  const { live, pods, repairs } = await tools.inventory.read(object);
  const previous = cluster.ok
    ? cluster.value.status
    : (object['status'] as MemoryClusterStatus | undefined);
  const recorded = recordsOf({ live, object, previous });
  const known = { live, object, previous, ...recorded };
  const memberList = cluster.ok ? memberListOf(known, cluster.value.spec) : [];
  const names = memberList.map((member) => member.name);
  const running = memberList.filter((member) => live.has(`StatefulSet/${member.name}`));
  // Refresh the nodes only for a new spec. A spec that is blocked for a long time must not list all nodes in every
  // reconcile.
  const isUnseen = previous?.observedGeneration !== object.metadata.generation;
  const nodes = await tools.nodes.read(isUnseen && running.length < memberList.length);
  const nodeAddresses = new Map(
    names.map((one) => [one, nodeAddressOf(pods.get(podName(one)), nodes)]),
  );
  const addresses = certificateAddresses(
    { cluster, live, nodeAddresses, object, previous },
    memberList,
  );
  const spec = cluster.ok ? cluster.value.spec : null;
  const holders = { members: memberList, addresses, live };
  const certificates = await tools.certificates.state(object, spec, holders);
  const poll = (some: readonly string[]): Promise<readonly ObservedMember[]> => {
    const polled = some.map((member) => {
      const pod = pods.get(podName(member));
      return { name: member, pod: pod === undefined ? null : observePod(pod, nodes) };
    });
    return tools.members.poll(key, polled, tools.release);
  };
  tools.members.keepOnly(key, new Set(names));
  const members = await pollPastSwitchover(names, poll, previous, { onWait: tools.release });
  const silent = silentPods(members.values(), pods);
  await rereadMountedSecrets(env, pods.values());
  const outages = outagesOf(silent, await tools.nodes.read(areNodesOutdated(silent, nodes)));
  const policies = env.caches.ForeignPolicy.by(INDEX.namespace, namespace);
  const acl = await observeAcl(env, namespace, spec?.aclName ?? aclNameOf(object), settings);
  return {
    operator,
    object,
    cluster,
    previous,
    live,
    repairs,
    certificates,
    encryption: await observeEncryption(env, namespace, spec?.storage.encryption.secretName ?? ''),
    restore: cluster.ok ? await observeRestore(tools, cluster.value, recorded.records) : null,
    snapshots: observeSnapshots(env, object),
    ...recorded,
    members,
    placeholders: observePlaceholders(tools, object, nodes),
    nodes: summaryOf(nodes).zoneByName,
    nodeAddresses,
    zones: cluster.ok ? eligibleZones(nodes, cluster.value.spec.scheduling) : [],
    isEgressRestricted: isEgressRestricted(policies, name, [...pods.values()]),
    acl,
    passwords: await readPasswords(env, object, acl),
    tokenKeys: await tools.tokenKeys.observe(acl, settings),
    groups: await observeGroups(env, cluster, operator.subnets),
    settings,
    podFailures:
      spec?.suspend === true
        ? []
        : await tools.podFailures.find(members.values(), { cluster: key, pods, live }),
    outages,
    standbyImages: env.caches.MemoryCluster.by(INDEX.standbyOf, name).map((standby) =>
      stringAt(standby, 'status', 'effective', 'image'),
    ),
    ...(await observeCompanions(tools, { cluster, live, object, previous, members, applyErrors })),
  };
}

/** A pod that has a node but has not started may be waiting for a Secret that the cache still has. */
async function rereadMountedSecrets(
  { secrets }: ControllerEnv,
  pods: Iterable<KubeObject>,
): Promise<void> {
  for (const pod of pods) {
    if (stringAt(pod, 'status', 'phase') !== 'Pending' || stringAt(pod, 'spec', 'nodeName') === '')
      continue;
    for (const volume of listAt(pod, 'spec', 'volumes')) {
      const name = stringAt(volume, 'secret', 'secretName');
      if (name !== '') await secrets.read(pod.metadata.namespace ?? '', name, REFERENCED_SECRET_MS);
    }
  }
}

/** Reports a rejected object of a companion as its problem, so that the cluster does not count as stalled. */
async function observeCompanions(
  { archiverObserver, followingObserver, release }: ObserveTools,
  known: FollowedCluster & Pick<Observed, 'applyErrors'>,
): Promise<Pick<Observed, 'archiver' | 'following' | 'applyErrors'>> {
  const { cluster, applyErrors } = known;
  const isDeployed = isCompanionDeployed(known, 'archiver');
  const archiver = cluster.ok
    ? await archiverObserver.observe(keyOf(known.object), cluster.value, isDeployed)
    : null;
  const following = await followingObserver.observe(known, release);
  const ofArchiver = archiver && applyErrors.find(({ object }) => object === ARCHIVER_OBJECT);
  const ofReplicator = applyErrors.find(({ object }) => object === REPLICATOR_OBJECT);
  return {
    archiver: archiver && { ...archiver, problem: ofArchiver?.message ?? archiver.problem },
    following: { ...following, problem: ofReplicator?.message ?? following.problem },
    applyErrors: applyErrors.filter((other) => other !== ofArchiver && other !== ofReplicator),
  };
}

function observePlaceholders(
  { env, placeholders }: ObserveTools,
  cluster: KubeObject,
  nodes: ReadonlyMap<string, ObservedNode>,
): Observed['placeholders'] {
  const key = keyOf(cluster);
  const pods = env.caches.Pod.by(INDEX.placeholder, key).filter((pod) =>
    [cluster.metadata.uid, undefined].includes(controllerOf(pod)?.uid),
  );
  return {
    pods: new Map(pods.map((pod) => [pod.metadata.name, pod])),
    refusals: placeholders.refusals(key),
    nodes: summaryOf(nodes).all,
  };
}

export function observePod(pod: KubeObject, nodes: ReadonlyMap<string, ObservedNode>): ObservedPod {
  const { name, uid = '', labels = {}, annotations = {}, deletionTimestamp } = pod.metadata;
  const conditions = listAt(pod, 'status', 'conditions');
  const condition = (type: string): unknown =>
    conditions.find((candidate) => stringAt(candidate, 'type') === type);
  const scheduled = condition('PodScheduled');
  return {
    name,
    uid,
    ip: stringAt(pod, 'status', 'podIP'),
    ready: stringAt(condition('Ready'), 'status') === 'True',
    readySince: stringAt(condition('Ready'), 'lastTransitionTime'),
    deleting: deletionTimestamp !== undefined,
    isRunning:
      fieldAt(
        itemNamed(CONTAINERS.member, pod, 'status', 'containerStatuses'),
        'state',
        'running',
      ) !== undefined,
    specHash: annotations[ANNOTATIONS.specHash] ?? '',
    certificatesVersion: annotations[ANNOTATIONS.certificates] ?? '',
    revision: labels['controller-revision-hash'] ?? '',
    restartedAt: annotations[ANNOTATIONS.restartedAt] ?? '',
    claim: claimsOf(pod).at(0) ?? '',
    roleLabel: labels[LABELS.role] ?? '',
    image: stringAt(itemNamed(CONTAINERS.member, pod, 'spec', 'containers'), 'image'),
    resources: memberResources(pod['spec']),
    node: stringAt(pod, 'spec', 'nodeName'),
    zone: nodes.get(stringAt(pod, 'spec', 'nodeName'))?.zone ?? '',
    unschedulable: hasLasted(scheduled) ? stringAt(scheduled, 'message') : '',
    unscheduledSince:
      stringAt(scheduled, 'status') === 'False' ? stringAt(scheduled, 'lastTransitionTime') : '',
  };
}

/** Returns true if the condition has been False for longer than volume provisioning normally takes. */
function hasLasted(condition: unknown): boolean {
  const since = Date.parse(stringAt(condition, 'lastTransitionTime'));
  return stringAt(condition, 'status') === 'False' && Date.now() - since >= SETTLED_MS;
}

export async function observeEncryption(
  env: ControllerEnv,
  namespace: string,
  name: string,
): Promise<EncryptionState> {
  if (name === '') return null;
  const secret = await env.secrets.read(namespace, name, REFERENCED_SECRET_MS);
  if (secret === null) {
    return { problem: 'SecretNotFound', message: `Secret ${name} not found` };
  }
  const bytes = secretBytes(secret, ENCRYPTION_KEY);
  const wrong =
    bytes === null ? 'the key is missing' : encryptionKeyProblem(new TextDecoder().decode(bytes));
  if (wrong === null)
    return {
      problem: null,
      message: '',
      keys: fingerprintsIn(secretText(secret, ENCRYPTION_KEY)),
    };
  return { problem: 'SecretInvalid', message: `Secret ${name}, key ${ENCRYPTION_KEY}: ${wrong}` };
}
