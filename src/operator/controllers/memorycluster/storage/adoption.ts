/**
 * Validates `storage.adoptClusterId`, with which a recreated cluster adopts the claims of a deleted cluster of the same
 * name. This check uses the claims' metadata and runs before anything is created. `#control/topology/formation.ts`
 * checks the content of the volumes. Pure.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { knownClusterId } from '#operator/controllers/memorycluster/records/records.ts';
import { claimsOf, clusterIdOf } from './claims.ts';

/** Returns why `storage.adoptClusterId` is rejected, or null if it is acceptable. */
export function adoptionProblem(
  observed: Observed,
  spec: MemoryClusterSpec,
  isNew: boolean,
): string | null {
  const id = spec.storage.adoptClusterId;
  if (id === '') return null;
  if (!isNew) {
    const own = observed.certificates.peerCa?.clusterId ?? (knownClusterId(observed) || id);
    return own === id ? null : `this cluster has the ID ${own} and its own volumes`;
  }
  const claims = claimsOf(observed);
  if (claims.some((claim) => clusterIdOf(claim) === id)) return null;
  const others = new Set(claims.map(clusterIdOf).filter((other) => other !== ''));
  return others.size > 0
    ? `the existing claims belong to cluster ${[...others].join(', ')}`
    : 'no claims of that cluster exist; remove the field to create an empty cluster';
}

/** The remedy, used in status messages, that gives members empty disks. */
export const REMOVE_CLAIMS = 'delete the claims';
