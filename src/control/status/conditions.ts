/**
 * Computes the conditions of a MemoryCluster that depend only on its members. Messages contain no values that change
 * constantly, such as durations. Pure.
 */
import { truncatedList } from '#api/truncated-list.ts';
import type { UserSetting } from '#protocol/admin/wire.ts';
import { hasAllSlots } from '#control/topology/resharding.ts';
import { hasOpenUser } from '#control/topology/settings.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { slotRangeText } from '#control/topology/slots.ts';
import type { ClusterFacts, ClusterIntent } from './facts.ts';
import { hasMajority, isBootstrapped, isHidden, isOpening } from './quorum.ts';

const SLOTS_UNKNOWN = 'the shards have not reported all slots yet';

export function readyCondition(facts: ClusterFacts): ClusterIntent {
  const { spec, restoring } = facts;
  const type = 'Ready';
  if (spec.suspend) {
    return { type, status: 'False', reason: 'Suspended', message: 'the cluster is suspended' };
  }
  const missing = shardsWithout(facts, (shard) => shard.serves);
  const unassigned = unowned(facts) ?? (mayLackShard(facts) ? SLOTS_UNKNOWN : null);
  if (missing.length === 0 && unassigned !== null) {
    return { type, status: 'False', reason: 'ShardUnavailable', message: unassigned };
  }
  if (missing.length === 0) {
    if (facts.settings.users.some(canLogIn)) {
      return { type, status: 'True', reason: 'AllSlotsServed', message: 'all slots are served' };
    }
    const why =
      facts.acl.state === 'missing' ? 'does not exist' : 'has no enabled user with a valid login';
    const message = `no user can connect: ACL ${spec.aclName} ${why}`;
    return { type, status: 'False', reason: 'NobodyAdmitted', message };
  }
  if (!facts.hasServed) {
    return restoring === null
      ? { type, status: 'False', reason: 'Creating', message: 'the cluster is being formed' }
      : { type, status: 'False', reason: 'Restoring', message: restoring };
  }
  if (isResuming(facts)) {
    return { type, status: 'False', reason: 'Resuming', message: 'the members are starting' };
  }
  const down = shardsWithout(facts, (shard) => shard.serves || isHidden(facts, shard));
  if (down.length === 0) {
    const message = `the operator cannot reach the primary of shard ${truncatedList(missing)}; clients may still be served`;
    return { type, status: 'Unknown', reason: 'MembersUnknown', message };
  }
  const message = `no primary serves the slots of shard ${truncatedList(down)}`;
  return { type, status: 'False', reason: 'ShardUnavailable', message };
}

function canLogIn({ on, noPassword, passwordSha256, tokenSubjects }: UserSetting): boolean {
  return on && (noPassword || passwordSha256.length > 0 || tokenSubjects !== undefined);
}

export function slotsAssigned(facts: ClusterFacts): ClusterIntent {
  const type = 'SlotsAssigned';
  for (const { formation } of facts.shards) {
    if (formation.step !== 'blocked' || formation.reason === 'DataLost') continue;
    return { type, status: 'False', reason: formation.reason, message: formation.message };
  }
  const forming = shardsWithout(facts, (shard) => isBootstrapped(facts, shard));
  if (forming.length > 0) {
    const message = `shard ${truncatedList(forming)} is being formed`;
    return { type, status: 'False', reason: 'Bootstrapping', message };
  }
  const message = unowned(facts);
  if (message !== null) return { type, status: 'False', reason: 'Unassigned', message };
  if (mayLackShard(facts)) {
    const before = facts.previous?.conditions.find((one) => one.type === type);
    return before?.reason === 'Unassigned'
      ? { type, status: 'False', reason: 'Unassigned', message: before.message }
      : { type, status: 'False', reason: 'Bootstrapping', message: SLOTS_UNKNOWN };
  }
  return { type, status: 'True', reason: 'AllAssigned', message: 'all slots are assigned' };
}

export function aclSynced({ acl, settings, appliedRevision, shards }: ClusterFacts): ClusterIntent {
  const type = 'ACLSynced';
  if (acl.state === 'missing') {
    const open = hasOpenUser(settings.users) ? ', so clients still need no password' : '';
    const message = `ACL ${acl.name} not found; the last applied users remain in effect${open}`;
    return { type, status: 'False', reason: 'ACLNotFound', message };
  }
  if (acl.state === 'found') {
    const broken = acl.users.filter(({ hasFault }) => hasFault).map(({ name }) => name);
    if (broken.length > 0) {
      const message = `users that are not ready: ${truncatedList(broken)}`;
      return { type, status: 'False', reason: 'ACLNotReady', message };
    }
  }
  if (appliedRevision < settings.revision) {
    return { type, status: 'False', reason: 'Applying', message: 'users are being applied' };
  }
  for (const { name, status } of shards.flatMap(({ members }) => members)) {
    const refusals = (status?.refusedUsers ?? []).map((user) => user.message);
    if (refusals.length > 0) {
      const message = `${name} rejected ${truncatedList(refusals, '; ')}`;
      return { type, status: 'False', reason: 'UserRefused', message };
    }
  }
  return { type, status: 'True', reason: 'Synced', message: 'all members have applied the users' };
}

export function membersReachable({ spec, settled }: ClusterFacts): ClusterIntent {
  const type = 'MembersReachable';
  if (spec.suspend) {
    return { type, status: 'False', reason: 'Suspended', message: 'the cluster is suspended' };
  }
  const unreachable = settled
    .flatMap(({ present }) => present)
    .filter(({ status }) => status === null);
  if (unreachable.length === 0) {
    return { type, status: 'True', reason: 'AllReachable', message: 'all members are reachable' };
  }
  const message = `no response from ${truncatedList(unreachable.map(({ name }) => name))}`;
  return { type, status: 'False', reason: 'Unreachable', message };
}

/** Returns the names of the shards that fail `test`. */
function shardsWithout({ settled }: ClusterFacts, test: (shard: ShardView) => boolean): string[] {
  return settled.filter((shard) => !test(shard)).map((shard) => shard.name);
}

/** Returns true after a suspension, unless all members of a shard have started and still have no majority. */
function isResuming({ previous, settled }: ClusterFacts): boolean {
  const before = previous?.conditions.find(({ type }) => type === 'Ready')?.reason;
  if (before !== 'Suspended' && before !== 'Resuming') return false;
  return settled.every(
    (shard) =>
      hasMajority(shard) || isOpening(shard) || shard.present.some(({ status }) => status === null),
  );
}

/** True until the primaries have reported all slots. Before that, a whole shard may be missing, as after an adoption. */
function mayLackShard({ previous, shards }: ClusterFacts): boolean {
  return !wereSlotsAssigned(previous) && !hasAllSlots(shards);
}

export function wereSlotsAssigned(status: ClusterFacts['previous']): boolean {
  return status?.conditions.find(({ type }) => type === 'SlotsAssigned')?.status === 'True';
}

function unowned(facts: ClusterFacts): string | null {
  if (facts.unowned.length === 0) return null;
  return `slots ${truncatedList(facts.unowned.map(slotRangeText))} are not assigned to any shard`;
}
