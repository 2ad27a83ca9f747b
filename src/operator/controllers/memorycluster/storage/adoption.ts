/**
 * A cluster that is made again can take over the claims that one of its name left behind: by
 * `storage.adoptClusterId`. Judged before anything is built, from what the claims say of themselves; what is on
 * their volumes `#operator/topology/formation.ts` judges. Pure.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { KubeObject } from '#kube/object.ts';
import { ANNOTATIONS, LABELS } from '#api/names.ts';
import { memberCounts, parseMemberName, shardNumber } from '#operator/topology/members.ts';
import type { Member } from '#operator/topology/members.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';

/** Why `storage.adoptClusterId` cannot be as it is; null when it can. */
export function adoptionProblem(
  observed: Observed,
  spec: MemoryClusterSpec,
  isNew: boolean,
): string | null {
  const id = spec.storage.adoptClusterId;
  if (id === '') return null;
  if (!isNew) {
    const own = observed.certificates.peerCa?.clusterId ?? id;
    return own === id ? null : `this cluster is ${own} and has volumes of its own`;
  }
  const claims = claimsOf(observed);
  const adopted = claims.filter((claim) => clusterIdOf(claim) === id).flatMap(memberOf);
  if (adopted.length > 0) return shapeProblem(adopted, spec);
  const others = new Set(claims.map(clusterIdOf).filter((other) => other !== ''));
  return others.size > 0
    ? `the claims that are there belong to the cluster ${[...others].join(', ')}`
    : 'it left no claim here; take the field out to begin with an empty cluster';
}

/** The claims of members of the cluster's name, whosever data they hold. */
export function claimsOf(observed: Pick<Observed, 'live'>): readonly KubeObject[] {
  return allClaimsOf(observed).filter((claim) => !isRetired(claim));
}

/** Also those that members have left behind who were taken away. */
export function allClaimsOf({ live }: Pick<Observed, 'live'>): readonly KubeObject[] {
  return [...live.values()].filter(({ kind }) => kind === 'PersistentVolumeClaim');
}

export function isRetired({ metadata }: KubeObject): boolean {
  return metadata.labels?.[LABELS.retired] !== undefined;
}

/** The cluster whose data a claim holds; '' when it does not say. */
export function clusterIdOf(claim: KubeObject): string {
  return claim.metadata.annotations?.[ANNOTATIONS.clusterId] ?? '';
}

/** How the disks of members are made to begin empty. */
export const REMOVE_CLAIMS = 'delete the claims';

function memberOf({ metadata: { name } }: KubeObject): readonly Member[] {
  const member = parseMemberName(name.slice(0, name.lastIndexOf('-')));
  return member === undefined ? [] : [member];
}

/** A claim may be lost, so fewer members than asked for may be right; more are not, nor other shards. */
function shapeProblem(had: readonly Member[], spec: MemoryClusterSpec): string | null {
  // A name that is missing is that of a shard that was taken away, or whose claims are lost.
  const shards = new Set(had.map(({ shard }) => shardNumber(shard)));
  const most = Math.max(...shards);
  if (spec.numShards < shards.size || spec.numShards > most) {
    const was = most === shards.size ? `${most}` : `${shards.size} to ${most}`;
    return `by its claims numShards was ${was}, not ${spec.numShards}`;
  }
  const last = (wanted: Member['kind']): number =>
    Math.max(0, ...had.filter(({ kind }) => kind === wanted).map(({ ordinal }) => ordinal));
  const { data, log } = memberCounts(spec);
  if (last('data') <= data && last('log') <= log) return null;
  return (
    `by its claims a shard had ${last('data')} data and ${last('log')} log members, not ${data} and ${log} ` +
    'as numReplicasPerShard and transactionLog.copies ask for'
  );
}
