/** Computes the status of an ACL from the state of its users and the users that its clusters have applied. Pure. */
import type { AclStatus } from '#api/acl.ts';
import type { ACL_CONDITIONS } from '#api/conditions/access.ts';
import { mergeConditions } from '#api/conditions/conditions.ts';
import type { ConditionIntent } from '#api/conditions/conditions.ts';
import type { Acl } from '#api/kinds.ts';
import { describeErrors } from '#api/schema/parse.ts';
import type { Parsed } from '#api/schema/parse.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { EventInput } from '#control/status/event.ts';
import type { UserSetting } from '#protocol/admin/wire.ts';

/** The users of one cluster. */
export interface AppliedUsers {
  readonly aclName: string;
  /** True if every member has applied the users. */
  readonly applied: boolean;
  readonly userNames: readonly string[];
  /** The users of the last settings that every member was seen to have applied. */
  readonly confirmed?: readonly UserSetting[];
  /** Users that a member rejected, by user name. Each value has the member's name and the reason. */
  readonly refused: Readonly<Record<string, string>>;
}

/** The state of a user that the ACL lists. */
export type NamedUser = 'missing' | 'ready' | { readonly reason: string };

export interface ObservedAcl {
  readonly generation: number;
  readonly acl: Parsed<Acl>;
  readonly status: AclStatus | undefined;
  readonly users: ReadonlyMap<string, NamedUser>;
  /** The clusters that use the ACL. A value is null if the cluster's applied users are not known yet. */
  readonly clusters: ReadonlyMap<string, AppliedUsers | null>;
}

export interface AclPlan {
  readonly status: AclStatus;
  readonly events: readonly EventInput[];
}

type AclIntent = ConditionIntent<typeof ACL_CONDITIONS>;

/** The ACL may list this user without a User resource. The user is then disabled. */
const DEFAULT_USER = 'default';

/** @param now RFC 3339 */
export function planAcl(observed: ObservedAcl, now: string): AclPlan {
  const { acl, generation, clusters } = observed;
  const before = observed.status?.conditions ?? [];
  const accepted: AclIntent = acl.ok
    ? { type: 'Accepted', status: 'True', reason: 'Accepted', message: 'the ACL is valid' }
    : { type: 'Accepted', status: 'False', reason: 'Invalid', message: describeErrors(acl.errors) };
  const ready = acl.ok ? evaluateUsers(acl.value.spec.userNames, observed.users) : notAccepted();
  const wanted = acl.ok ? acl.value.spec.userNames : [];
  const { userNames, pendingChanges } = userStatus(wanted, observed);
  const clusterNames = [...clusters.keys()].toSorted();
  const status: AclStatus = {
    observedGeneration: generation,
    phase:
      ready.status !== 'True' ? 'failed' : pendingChanges === undefined ? 'active' : 'modifying',
    userNames,
    clusters: clusterNames,
    display: { users: truncatedList(userNames), clusters: truncatedList(clusterNames) },
    ...(pendingChanges === undefined ? {} : { pendingChanges }),
    conditions: mergeConditions<typeof ACL_CONDITIONS>(before, [accepted, ready], generation, now),
  };
  const was = before.find(({ type }) => type === 'Ready');
  if (was?.status === ready.status && was.reason === ready.reason) return { status, events: [] };
  const type = ready.status === 'True' ? 'Normal' : 'Warning';
  return {
    status,
    events: [{ type, reason: ready.reason, action: 'Reconcile', note: ready.message }],
  };
}

function notAccepted(): AclIntent {
  return {
    type: 'Ready',
    status: 'False',
    reason: 'NotAccepted',
    message: 'the ACL is not accepted',
  };
}

function evaluateUsers(names: readonly string[], users: ReadonlyMap<string, NamedUser>): AclIntent {
  const of = (state: string): string[] =>
    names.filter((name) => (users.get(name) ?? 'missing') === state);
  const missing = of('missing').filter((name) => name !== DEFAULT_USER);
  if (missing.length > 0) {
    const message = `User ${truncatedList(missing)} not found; the other users are applied`;
    return { type: 'Ready', status: 'False', reason: 'UserNotFound', message };
  }
  for (const name of names) {
    const user = users.get(name);
    if (typeof user === 'object') {
      const message = `User ${name} is not ready: ${user.reason}; the valid parts of its spec apply`;
      return { type: 'Ready', status: 'False', reason: 'UserNotReady', message };
    }
  }
  if (names.includes(DEFAULT_USER) && users.get(DEFAULT_USER) === 'missing') {
    const message = 'all users are ready; the default user is off because no User is named default';
    return { type: 'Ready', status: 'True', reason: 'ActiveDefaultOff', message };
  }
  return { type: 'Ready', status: 'True', reason: 'Active', message: 'all users are ready' };
}

/** Returns the users that every cluster has applied, and the pending additions and removals. */
function userStatus(
  wanted: readonly string[],
  observed: ObservedAcl,
): Pick<AclStatus, 'userNames' | 'pendingChanges'> {
  const existing = wanted.filter((name) => (observed.users.get(name) ?? 'missing') !== 'missing');
  const settled = [...observed.clusters.values()].every(
    (cluster) => cluster?.applied === true && sameNames(cluster.userNames, existing),
  );
  if (settled) return { userNames: existing.toSorted() };
  // Keep reporting the previous users until every cluster has applied the new ones.
  const before = observed.status?.userNames ?? [];
  const userNamesToAdd = existing.filter((name) => !before.includes(name)).toSorted();
  const userNamesToRemove = before.filter((name) => !existing.includes(name)).toSorted();
  if (userNamesToAdd.length + userNamesToRemove.length === 0) return { userNames: before };
  return { userNames: before, pendingChanges: { userNamesToAdd, userNamesToRemove } };
}

function sameNames(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((name) => other.includes(name));
}
