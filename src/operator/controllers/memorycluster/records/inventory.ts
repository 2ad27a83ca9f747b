/**
 * Finds the objects of a cluster, including those that have lost their labels or their owner. Such objects are returned
 * as they will be after their repair, so that no plan takes them as missing or foreign. It only reads.
 *
 * The caches select by label. After an object has left them, the API server is searched for claims without the labels,
 * and the names of the claims lead to the members' other objects.
 */
import { identityConfigMapName, LABELS, podName } from '#api/names.ts';
import { memberLabels, ownerReference, shardLabels } from '#control/resources/manifest.ts';
import { parseMemberName } from '#control/topology/members.ts';
import { isAbandoned, ownedBy } from '#kube/apply.ts';
import { trimmed } from '#kube/cache.ts';
import type { KubeClient } from '#kube/client.ts';
import { fieldAt, keyOf, type KubeObject, stringAt, controllerOf } from '#kube/object.ts';
import { type ControllerEnv, INDEX, type WatchedKind } from '#operator/controllers/context.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { claimsOf as mountedClaims } from '#operator/controllers/memorycluster/status/pod-failures.ts';
import {
  claimsOf,
  clusterIdOf,
  memberOf,
  templateClaim,
} from '#operator/controllers/memorycluster/storage/claims.ts';
import { recordIn } from './records.ts';

/** Kinds whose objects a cluster owns and plan() compares. */
const OWNED: readonly WatchedKind[] = [
  'StatefulSet',
  'PersistentVolumeClaim',
  'Service',
  'ServiceAccount',
  'ConfigMap',
  'PodDisruptionBudget',
  'NetworkPolicy',
];

/** An object can lose its labels before any cache has seen it, so the search also runs at this interval. */
const SEARCH_MS = 600_000;

interface Objects {
  /** By `Kind/name`. */
  readonly live: Map<string, KubeObject>;
  readonly pods: Map<string, KubeObject>;
}

export class Inventory {
  readonly #env: ControllerEnv;
  /** By cluster key: the objects of the last read, and the time of the last search. */
  readonly #last = new Map<
    string,
    { readonly keys: readonly string[]; readonly searchedMs: number }
  >();

  constructor(env: ControllerEnv) {
    this.#env = env;
  }

  async read(cluster: KubeObject): Promise<Objects & Pick<Observed, 'repairs'>> {
    const { caches } = this.#env;
    const key = keyOf(cluster);
    const live = byKey(OWNED.flatMap((kind) => caches[kind].by(INDEX.cluster, key)));
    const pods = new Map(caches.Pod.by(INDEX.cluster, key).map((pod) => [pod.metadata.name, pod]));
    const { keys = [], searchedMs = -Infinity } = this.#last.get(key) ?? {};
    const nowMs = performance.now();
    const isDue =
      nowMs - searchedMs >= SEARCH_MS || keys.some((one) => !live.has(one) && !pods.has(one));
    if (isDue) await this.#search(cluster, { live, pods });
    this.#last.set(key, {
      keys: [...live.keys(), ...pods.keys()],
      searchedMs: isDue ? nowMs : searchedMs,
    });
    return { live, pods, repairs: repair(cluster, { live, pods }) };
  }

  /** The next read of this cluster searches the API server. */
  forget(key: string): void {
    this.#last.delete(key);
  }

  async #search(cluster: KubeObject, { live, pods }: Objects): Promise<void> {
    const { client } = this.#env;
    const { name, namespace = '', uid = '' } = cluster.metadata;
    for (const [key, claim] of await readClaims(client, cluster))
      if (!live.has(key)) live.set(key, claim);
    // A restored StatefulSet of a removed member has no claim that would lead to it.
    const unlabeled = client.pages('StatefulSet', namespace, {
      labelSelector: `!${LABELS.cluster}`,
    });
    for await (const { items } of unlabeled) {
      for (const [key, set] of byKey(items.filter(ownedBy(uid)))) live.set(key, trimmed(set));
    }
    const members = claimsOf({ live }).flatMap((claim) => memberOf(claim.metadata.name) ?? []);
    const names = {
      StatefulSet: new Set(members.map((member) => member.name)),
      ConfigMap: new Set(members.map(({ shard }) => identityConfigMapName(name, shard))),
    };
    for (const kind of ['StatefulSet', 'ConfigMap'] as const) {
      for (const one of names[kind]) {
        const found = live.has(`${kind}/${one}`)
          ? undefined
          : await client.find(kind, namespace, one);
        if (found && (ownedBy(uid)(found) || controllerOf(found) === undefined))
          live.set(`${kind}/${one}`, trimmed(found));
      }
    }
    for (const member of names.StatefulSet) {
      const pod = pods.has(podName(member))
        ? undefined
        : await client.find('Pod', namespace, podName(member));
      if (pod && memberOf(mountedClaims(pod).at(0) ?? '')?.name === member)
        pods.set(pod.metadata.name, pod);
    }
  }
}

/** Reads the claims of the cluster's members from the API server, with or without their labels. */
export async function readClaims(
  client: KubeClient,
  { metadata: { name, namespace = '' } }: KubeObject,
): Promise<ReadonlyMap<string, KubeObject>> {
  const claims: KubeObject[] = [];
  for (const labelSelector of [`!${LABELS.cluster}`, `${LABELS.cluster}=${name}`]) {
    for await (const { items } of client.pages('PersistentVolumeClaim', namespace, {
      labelSelector,
    })) {
      claims.push(...items.filter((claim) => isMemberClaim(claim, name)).map(trimmed));
    }
  }
  return byKey(claims);
}

export function isMemberClaim(claim: KubeObject, cluster: string): boolean {
  return clusterIdOf(claim) !== '' && memberOf(claim.metadata.name)?.cluster === cluster;
}

export function byKey(objects: readonly KubeObject[]): Map<string, KubeObject> {
  return new Map(objects.map((object) => [`${object.kind}/${object.metadata.name}`, object]));
}

/** Gives the objects their labels and their owner, and returns those that lacked them. */
function repair(cluster: KubeObject, { live, pods }: Objects): readonly KubeObject[] {
  const { name, uid = '' } = cluster.metadata;
  const repairs: KubeObject[] = [];
  for (const objects of [live, pods]) {
    for (const [key, object] of objects) {
      const { kind, metadata } = object;
      const needsOwner =
        kind !== 'Pod' && kind !== 'PersistentVolumeClaim' && !ownedBy(uid)(object);
      if (needsOwner && !isAdoptable(cluster, object, live)) continue;
      const labels = labelsOf(name, object, live);
      if (
        !needsOwner &&
        Object.keys(labels).every((label) => metadata.labels?.[label] !== undefined)
      )
        continue;
      const ownerReferences = [ownerReference({ name, uid }), ...(metadata.ownerReferences ?? [])];
      const repaired = {
        ...object,
        metadata: {
          ...metadata,
          labels: { ...labels, ...metadata.labels },
          ...(needsOwner && { ownerReferences }),
        },
      };
      objects.set(key, repaired);
      repairs.push(repaired);
    }
  }
  return repairs;
}

/** An object without an owner is adopted, unless it holds the data of another cluster ID than the known one. */
function isAdoptable(cluster: KubeObject, object: KubeObject, live: Objects['live']): boolean {
  if (controllerOf(object) !== undefined) return false;
  const claim = live.get(`PersistentVolumeClaim/${templateClaim(object)}`);
  const id = claim === undefined ? recordIn(object)?.clusterId : clusterIdOf(claim);
  if (id === undefined) return isAbandoned(object, cluster.metadata.name);
  const known = [
    stringAt(cluster, 'status', 'clusterId'),
    stringAt(cluster, 'spec', 'storage', 'adoptClusterId'),
  ];
  return known.includes(id) || known.join('') === '';
}

/** Returns the labels of an object that the operator does not apply in every reconcile. */
function labelsOf(
  cluster: string,
  object: KubeObject,
  live: Objects['live'],
): Readonly<Record<string, string>> {
  const { kind, metadata } = object;
  if (kind === 'ConfigMap') {
    const shard = recordIn(object)?.shard ?? '';
    return metadata.name === identityConfigMapName(cluster, shard)
      ? shardLabels(cluster, shard)
      : {};
  }
  const member = kind === 'StatefulSet' ? parseMemberName(metadata.name) : memberOf(metadata.name);
  if (member?.cluster !== cluster || kind === 'Service') return {};
  // A pod that has lost all labels also needs those of `spec.podMetadata`.
  const isBare = kind === 'Pod' && metadata.labels?.[LABELS.cluster] === undefined;
  const template = isBare
    ? fieldAt(live.get(`StatefulSet/${member.name}`), 'spec', 'template', 'metadata', 'labels')
    : {};
  return { ...(template as object | undefined), ...memberLabels(cluster, member) };
}
