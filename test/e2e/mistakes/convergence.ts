/** Waits until the cluster matches its last good spec again, and prints the evidence if it does not. */
import { eventually } from '#base/testing/eventually.ts';
import { fieldAt, type KubeObject } from '#kube/object.ts';
import { system } from '../operator-pods.ts';
import { expectShards } from '../shape.ts';
import { type Administrator, ALL_KINDS, referenceOf, RESTORABLE_KINDS } from './administrator.ts';

const CONVERGENCE_MS = 600_000;
/** One healthy observation may predate the effect of a mistake. */
const STEADY_POLLS = 3;
const POLL_MS = 2000;
const MEMBERS_PER_SHARD = 3;
const TRUE_CONDITIONS = [
  'Accepted',
  'Ready',
  'QuorumHealthy',
  'ACLSynced',
  'MembersReachable',
  'TLSReady',
  'Restartable',
];
const FALSE_CONDITIONS = ['Reconciling', 'Stalled', 'Paused'];

/** The properties of the new cluster that every round must restore. */
export interface Baseline {
  readonly clusterId: string;
  /** The objects that belong to no shard. */
  readonly objects: readonly KubeObject[];
}

export async function baselineOf(admin: Administrator): Promise<Baseline> {
  const { clusterId = '' } = (await admin.namespace.cluster('shop')).status;
  const all = await admin.discover(...RESTORABLE_KINDS);
  return { clusterId, objects: all.filter(({ metadata }) => !/-\d{4}/.test(metadata.name)) };
}

/** @param mayAdopt true if only claims may have been left, so that the operator can require `adoptClusterId`. */
export async function converge(
  admin: Administrator,
  baseline: Baseline,
  mayAdopt: boolean,
): Promise<void> {
  let steady = 0;
  const poll = async (): Promise<true | undefined> => {
    const { conditions } = (await admin.namespace.cluster('shop')).status;
    const needsId = conditions.some(({ reason }) => reason === 'ForeignVolume');
    if (mayAdopt && needsId && admin.adoptClusterId === '') {
      admin.adoptClusterId = baseline.clusterId;
      await admin.apply();
    }
    const problems = [
      ...(await statusProblems(admin, baseline)),
      ...(await objectProblems(admin, baseline)),
    ];
    steady = problems.length === 0 ? steady + 1 : 0;
    if (problems.length > 0) throw new Error(problems.join('\n'));
    return steady >= STEADY_POLLS || undefined;
  };
  await eventually('the cluster converges', CONVERGENCE_MS, poll, POLL_MS);
  await expectShards(admin.namespace, 'shop', admin.goodSpec.numShards);
}

async function statusProblems(
  { namespace }: Administrator,
  { clusterId }: Baseline,
): Promise<string[]> {
  const { metadata, status } = await namespace.cluster('shop');
  if (status.observedGeneration !== metadata.generation) return ['the spec is not observed'];
  const pending = status.pendingUpdates ?? status.runningCommands?.at(0);
  return [
    ...(status.clusterId === clusterId ? [] : [`the cluster ID is now ${status.clusterId}`]),
    ...(pending === undefined ? [] : [`pending: ${JSON.stringify(pending)}`]),
    ...status.conditions
      .filter((one) =>
        (one.status === 'True' ? FALSE_CONDITIONS : TRUE_CONDITIONS).includes(one.type),
      )
      .map(({ type, reason, message }) => `${type}: ${reason}: ${message}`),
    ...status.shards
      .filter(({ state }) => state !== 'available')
      .map(({ name, state }) => `shard ${name} is ${state}`),
  ];
}

async function objectProblems(admin: Administrator, baseline: Baseline): Promise<string[]> {
  const objects = await admin.discover(...ALL_KINDS);
  const { uid } = (await admin.namespace.cluster('shop')).metadata;
  const problems = objects
    .filter(({ metadata }) => metadata.deletionTimestamp !== undefined)
    .map((object) => `${referenceOf(object)} is terminating`);
  for (const original of baseline.objects) {
    const name = referenceOf(original);
    if (name === 'Service/shop-primary' && admin.goodSpec.numShards > 1) continue;
    const found = objects.find((one) => referenceOf(one) === name);
    const isOwned = found?.metadata.ownerReferences?.some((owner) => owner.uid === uid) === true;
    if (found === undefined) problems.push(`${name} is missing`);
    else if (original.metadata.ownerReferences !== undefined && !isOwned)
      problems.push(`${name} has no owner`);
  }
  const sets = objects.filter(({ kind }) => kind === 'StatefulSet');
  const ready = sets.filter((set) => fieldAt(set, 'status', 'readyReplicas') === 1);
  const wanted = MEMBERS_PER_SHARD * admin.goodSpec.numShards;
  if (sets.length !== wanted || ready.length !== wanted)
    problems.push(
      `${ready.length} of ${sets.length} StatefulSets are ready, but the spec requires ${wanted}`,
    );
  return problems;
}

export async function printEvidence({ namespace }: Administrator): Promise<void> {
  const results = await Promise.allSettled([
    namespace.kubectl('get', 'memorycluster', 'shop', '-o', 'yaml'),
    namespace.kubectl('get', ALL_KINDS.join(','), '--show-labels'),
    namespace.kubectl('events', '--for=memorycluster/shop'),
    namespace.kubectl(
      'logs',
      '-l',
      'holdfast.dev/cluster=shop',
      '--prefix',
      '--tail=15',
      '--ignore-errors',
    ),
    system('logs', '-l', 'app.kubernetes.io/name=holdfast-operator', '--prefix', '--tail=300'),
  ]);
  for (const result of results)
    console.log(result.status === 'fulfilled' ? result.value : String(result.reason));
}
