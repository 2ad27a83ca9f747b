/**
 * Validates `storage.adoptClusterId`, with which a recreated cluster adopts the claims of a deleted cluster of the same
 * name. This check uses the claims' metadata and runs before anything is created. `#control/topology/formation.ts`
 * checks the content of the volumes. Pure.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { memberCounts, shardNumber } from '#control/topology/members.ts';
import type { Member } from '#control/topology/members.ts';
import { claimsOf, clusterIdOf, memberOf } from './claims.ts';

/** Returns why `storage.adoptClusterId` is rejected, or null if it is acceptable. */
export function adoptionProblem(
  observed: Observed,
  spec: MemoryClusterSpec,
  isNew: boolean,
): string | null {
  const id = spec.storage.adoptClusterId;
  if (id === '') return null;
  if (!isNew) {
    const own = observed.certificates.peerCa?.clusterId ?? id;
    return own === id ? null : `this cluster has the ID ${own} and its own volumes`;
  }
  const claims = claimsOf(observed);
  const adopted = claims
    .filter((claim) => clusterIdOf(claim) === id)
    .flatMap(({ metadata }) => memberOf(metadata.name) ?? []);
  if (adopted.length > 0) return shapeProblem(adopted, spec);
  const others = new Set(claims.map(clusterIdOf).filter((other) => other !== ''));
  return others.size > 0
    ? `the existing claims belong to cluster ${[...others].join(', ')}`
    : 'no claims of that cluster exist; remove the field to create an empty cluster';
}

/** The remedy, used in status messages, that gives members empty disks. */
export const REMOVE_CLAIMS = 'delete the claims';

/**
 * Compares the claims with the spec. Claims can be lost, so they may show fewer members than the spec, but not more,
 * and not other shards.
 */
function shapeProblem(had: readonly Member[], spec: MemoryClusterSpec): string | null {
  // A gap in the shard numbers is a shard that was removed or whose claims are lost.
  const shards = new Set(had.map(({ shard }) => shardNumber(shard)));
  const most = Math.max(...shards);
  if (spec.numShards < shards.size || spec.numShards > most) {
    const was = most === shards.size ? `${most}` : `${shards.size} to ${most}`;
    return `the claims show that numShards was ${was}, not ${spec.numShards}`;
  }
  const last = (wanted: Member['kind']): number =>
    Math.max(0, ...had.filter(({ kind }) => kind === wanted).map(({ ordinal }) => ordinal));
  const { data, log } = memberCounts(spec);
  if (last('data') <= data && last('log') <= log) return null;
  return (
    `the claims show that a shard had ${last('data')} data and ${last('log')} log members, not ${data} and ${log} ` +
    'as numReplicasPerShard and transactionLog.copies require'
  );
}
