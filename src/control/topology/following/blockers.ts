/** Finds the reasons for which a cluster cannot follow its source or be promoted or demoted. */
import { hasLocation } from '#api/backups.ts';
import { archiveLocation } from '#api/follow/spec.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { whyTooFullToPromote } from '#control/topology/capacity.ts';
import type { FollowInputs } from './inputs.ts';

export interface Blocker {
  readonly reason: 'Suspended' | 'NoSource' | 'MembersOutdated';
  readonly message: string;
}

/** Returns null if the cluster can have a replicator. */
export function blockerOf({ spec, shards }: FollowInputs): Blocker | null {
  if (spec.suspend) return { reason: 'Suspended', message: 'the cluster is suspended' };
  const missing = whyNoSource(spec);
  if (missing !== '') return { reason: 'NoSource', message: missing };
  const outdated = shards
    .flatMap(({ members }) => members)
    .filter(({ status }) => status !== null && status.following === undefined)
    .map(({ name }) => name);
  if (outdated.length === 0) return null;
  const message = `the image of ${truncatedList(outdated)} is too old to follow another database: upgrade the members`;
  return { reason: 'MembersOutdated', message };
}

function whyNoSource({ follow, backups }: MemoryClusterSpec): string {
  if (follow === undefined) return 'spec.follow is not set: set it again, or force a promotion';
  if (follow.archive === undefined || hasLocation(archiveLocation(follow.archive, backups)))
    return '';
  return 'the archive of the source has no location: set spec.follow.archive.backups';
}

/** Eviction and change captures begin at the promotion. Returns '' if every shard has room for that. */
export function whyNoRoom({ spec, shards, observed }: FollowInputs): string {
  const policy = spec.parameters['maxmemory-policy'];
  for (const { name, primary } of shards) {
    const fill = observed.fills?.get(name) ?? primary?.status;
    const why = fill === undefined ? '' : whyTooFullToPromote(fill, policy);
    if (why !== '') return `shard ${name} ${why}`;
  }
  return '';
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
