/** Finds the reasons for which a cluster cannot follow its source or be promoted or demoted. */
import { hasLocation } from '#api/backups.ts';
import { archiveLocation } from '#api/follow/spec.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { type Fill, lacksRemedy, whyTooFullToPromote } from '#control/topology/capacity.ts';
import type { FollowInputs } from './inputs.ts';

export interface Blocker {
  readonly reason: 'Suspended' | 'NoSource';
  readonly message: string;
}

/** Returns null if the cluster can have a replicator. */
export function blockerOf({ spec }: FollowInputs): Blocker | null {
  if (spec.suspend) return { reason: 'Suspended', message: 'the cluster is suspended' };
  const missing = whyNoSource(spec);
  return missing === '' ? null : { reason: 'NoSource', message: missing };
}

function whyNoSource({ follow, backups }: MemoryClusterSpec): string {
  if (follow === undefined) return 'spec.follow is not set: set it again, or force a promotion';
  if (follow.archive === undefined || hasLocation(archiveLocation(follow.archive, backups)))
    return '';
  return 'the archive of the source has no location: set spec.follow.archive.backups';
}

/** Eviction and change captures begin at the promotion. Returns '' if every shard has room for that. */
export function whyNoRoom(inputs: FollowInputs): string {
  for (const [name, fill] of fillsOf(inputs)) {
    const why = whyTooFullToPromote(fill, inputs.spec.parameters['maxmemory-policy']);
    if (why !== '') return `shard ${name} ${why}`;
  }
  return '';
}

/** Returns '' unless a promotion now would evict keys that the specified settings keep. */
export function whyRemedyIsPending(inputs: FollowInputs): string {
  const { changeCaptures, parameters } = inputs.spec;
  for (const [name, fill] of fillsOf(inputs)) {
    const bytesOf = (one: (typeof changeCaptures)[number]): number | null | undefined =>
      one.maxBytes === undefined
        ? fill.captures?.find(({ definition }) => definition.name === one.name)?.definition.maxBytes
        : parseQuantity(one.maxBytes);
    const bytes = changeCaptures.reduce((sum, one) => sum + Math.ceil(bytesOf(one) ?? 0), 0);
    if (lacksRemedy(fill, bytes, parameters['maxmemory-policy']))
      return `shard ${name} would evict keys, because it has not applied the change of maxmemory-policy or spec.changeCaptures`;
  }
  return '';
}

function fillsOf({ shards, observed }: FollowInputs): (readonly [shard: string, fill: Fill])[] {
  return shards.flatMap(({ name, primary }) => {
    const fill = observed.fills?.get(name) ?? primary?.status;
    return fill === undefined ? [] : [[name, fill] as const];
  });
}

/** Returns '' if a writable cluster can begin a switchover. */
export function whyNotDemotable(inputs: FollowInputs): string {
  const { spec, previous } = inputs;
  if (spec.follow?.archive === undefined) return 'spec.follow.archive must name the standby';
  if (archiveSettings(spec) === null) return 'a switchover requires spec.pointInTimeRecovery';
  const blocker = blockerOf(inputs);
  if (blocker !== null) return blocker.message;
  const archive = previous?.conditions.find(({ type }) => type === 'ArchiveHealthy');
  // `KeyMissing` is reported only while new writes are being archived.
  if (archive?.status === 'True' || archive?.reason === 'KeyMissing') return '';
  return `the standby needs a healthy archive: ${archive?.message ?? 'archiving has not started'}`;
}
