/** Compares the models with the spec after all mistakes were reverted. */
import {
  controllerOf,
  fieldAt,
  type KubeObject,
  listAt,
  numberAt,
  stringAt,
} from '#kube/object.ts';
import { neededShards } from './growth.ts';
import { conditionOf, mounted } from './kubernetes/pods.ts';
import { isDeleted } from './kubernetes/store.ts';
import { RETIRED } from './rules.ts';
import { allCopies, claimOf, isServed, shardsWithData, whyDoomed } from './truth.ts';
import { CLUSTER, type World } from './world.ts';

export const RESTARTED_AT = 'kubectl.kubernetes.io/restartedAt';
/** Volumes do not shrink or change their class, and the engine version is not lowered. */
const IRREVERSIBLE = ['ShrinkRefused', 'StorageClassChangeRefused', 'DowngradeRefused'];

/** Returns the violated rule and the first difference, or null if the cluster has converged. */
export function difference(world: World): [rule: string, message: string] | null {
  const { cluster } = world;
  if (cluster === undefined || isDeleted(cluster))
    return ['O6', 'the deletion of the cluster does not end'];
  const lost = lostObject(world, cluster);
  if (lost !== '') return ['O3', lost];
  const why = shapeDifference(world, cluster) || statusDifference(world, cluster);
  return why === '' ? null : ['O6', why];
}

function lostObject(world: World, cluster: KubeObject): string {
  const needed = [
    ['Service', CLUSTER],
    ...['connection', 'peer-ca', 'settings'].map((name) => ['Secret', `${CLUSTER}-${name}`]),
    ...shardsWithData(world).map(({ record }) => [
      'ConfigMap',
      `${CLUSTER}-${record.shard}-identity`,
    ]),
    ...allCopies(world).map(({ member }) => ['StatefulSet', member]),
  ];
  for (const [kind, name] of needed) {
    const object = world.store.get(kind, name);
    if (object === undefined) return `${kind} ${name} is missing`;
    if (controllerOf(object)?.uid !== cluster.metadata.uid) return `${kind} ${name} is not adopted`;
  }
  return '';
}

function hasWantedShards(world: World, cluster: KubeObject): boolean {
  const shards = shardsWithData(world);
  const minimum = numberAt(cluster, 'spec', 'numShards');
  const maximum = numberAt(cluster, 'spec', 'autoscaling', 'maxShards');
  if (maximum === 0 || shards[0].log.following.isFollowing) return shards.length === minimum;
  const needed = neededShards(numberAt(cluster, 'status', 'effective', 'maxmemoryBytes'));
  return shards.length >= Math.max(minimum, needed) && shards.length <= maximum;
}

function shapeDifference(world: World, cluster: KubeObject): string {
  const { spec } = cluster;
  const { store } = world;
  const shards = shardsWithData(world);
  if (!isServed(world)) return 'a slot has no primary';
  if (!hasWantedShards(world, cluster)) return 'the number of shards differs';
  for (const shard of shards) {
    const { voters, learners, settings } = shard.log;
    if (shard.open().length < Math.max(3, voters.length) || learners.length > 0)
      return 'a voter is missing';
    if (
      shard.open().filter(({ kind }) => kind === 'data').length !==
      numberAt(spec, 'numReplicasPerShard') + 1
    )
      return 'the number of replicas differs';
    if (settings?.parameters['slowlog-max-len'] !== fieldAt(spec, 'parameters', 'slowlog-max-len'))
      return 'a shard has old settings';
  }
  const copies = allCopies(world);
  if (store.list('StatefulSet').length !== copies.length) return 'a surplus member remains';
  for (const disk of copies) {
    const pod = store.get('Pod', `${disk.member}-0`);
    if (whyDoomed(world, disk) !== '') return `a member cannot restart: ${whyDoomed(world, disk)}`;
    if (isDeleted(pod) || mounted(pod, 'secret').some((name) => !store.get('Secret', name)))
      return 'a member lacks its pod or a Secret';
    if (claimOf(world, disk)?.metadata.labels?.[RETIRED] !== undefined)
      return 'a member runs on a retired claim';
    const [container] = listAt(
      store.get('StatefulSet', disk.member),
      'spec',
      'template',
      'spec',
      'containers',
    );
    if (!stringAt(container, 'image').startsWith('holdfast:'))
      return 'a template has an unavailable image';
    const restart = stringAt(
      store.get('StatefulSet', disk.member),
      'spec',
      'template',
      'metadata',
      'annotations',
      RESTARTED_AT,
    );
    if (restart !== '' && pod?.metadata.annotations?.[RESTARTED_AT] !== restart)
      return 'a rollout restart is ignored';
  }
  return '';
}

function statusDifference(world: World, cluster: KubeObject): string {
  if (numberAt(cluster, 'status', 'observedGeneration') !== cluster.metadata.generation)
    return 'the status is old';
  const isKept = IRREVERSIBLE.includes(conditionOf(cluster, 'Accepted')?.reason ?? '');
  const faults = {
    Ready: 'False',
    MembersReachable: 'False',
    Restartable: 'False',
    Reconciling: 'True',
    Stalled: 'True',
  };
  for (const [type, status] of Object.entries(faults)) {
    const found = conditionOf(cluster, type);
    if (found?.status === status && !(isKept && found.reason === 'NotAccepted'))
      return `${type} stays ${status}`;
  }
  if (listAt(cluster, 'status', 'certificates', 'rotations').length > 0)
    return 'a CA rotation does not end';
  const phase = stringAt(cluster, 'status', 'follow', 'phase');
  const phases = (isFollowing: boolean) => (isFollowing ? ['following'] : ['', 'promoted']);
  if (!shardsWithData(world).every(({ log }) => phases(log.following.isFollowing).includes(phase)))
    return `the phase of following stays "${phase}"`;
  const unfinished = world.store
    .list('Snapshot')
    .find(
      (one) =>
        stringAt(one, 'status', 'phase') !== 'available' ||
        conditionOf(one, 'Verified')?.reason === 'Verifying',
    );
  return unfinished === undefined
    ? ''
    : `a Snapshot stays ${conditionOf(unfinished, 'Ready')?.reason}`;
}
