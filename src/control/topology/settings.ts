/**
 * Computes the desired settings of the members: the users of the ACL, the parameters and the change captures, with a
 * revision that only increases. The caller stores them before it sends them to any shard, so every shard gets the same
 * content for the same revision, even if the operator is killed. The functions are pure, and both the operator and
 * local mode use them.
 */
import type { Settings, TokenTrust, UserSetting } from '#protocol/admin/wire.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import { type RequestedUser, resolveUser } from '#control/access/requested-user.ts';
import type { ShardView } from './shard.ts';

/** An existing User and its setting. */
export interface AdmittedUser {
  readonly name: string;
  readonly uid: string;
  /** Null if the object is invalid. */
  readonly setting: RequestedUser | null;
  /** The User is not ready, so only a part of its spec applies. */
  readonly hasFault?: true;
}

export type ObservedAcl =
  | { readonly state: 'open' }
  | {
      readonly state: 'found' | 'missing';
      readonly name: string;
      /** The users that the ACL names or, if it is missing, the users that were applied last. */
      readonly users: readonly AdmittedUser[];
    };

/** The user of a connection that has not authenticated. */
const DEFAULT_USER = 'default';

/** The only user of the built-in open-access ACL. It has all permissions and no password. */
const OPEN_DEFAULT_USER: UserSetting = {
  name: DEFAULT_USER,
  on: true,
  passwordSha256: [],
  noPassword: true,
  accessString: 'on ~* &* +@all',
};

/** The disabled `default` user of an ACL that has no User with that name. */
const DISABLED_DEFAULT_USER: UserSetting = {
  name: DEFAULT_USER,
  on: false,
  passwordSha256: [],
  noPassword: false,
  accessString: 'off -@all',
};

/** Parameter values by name, sorted by name. */
export type Parameters = Settings['parameters'];

export interface SettingsDecision {
  readonly settings: Settings;
  /** True if the settings differ from the stored ones and must be stored first. */
  readonly changed: boolean;
}

/**
 * Returns the desired settings, given the revisions that the members of all shards report. Adopted volumes contain
 * earlier settings, so the result must have a higher revision than those.
 */
export function settingsFor(
  acl: ObservedAcl,
  parameters: Parameters,
  kept: Settings | null,
  shards: readonly Pick<ShardView, 'formation' | 'members'>[],
  trust: TokenTrust | null = null,
  captures: readonly CaptureDefinition[] = [],
): SettingsDecision {
  const newestOf = (some: readonly Pick<ShardView, 'members'>[]): number => {
    const members = some.flatMap((shard) => shard.members);
    return Math.max(0, ...members.map(({ status }) => status?.settingsRevision ?? 0));
  };
  const takenOver = newestOf(shards.filter(({ formation }) => formation.step === 'record'));
  const needsNewRevision = kept !== null && kept.revision <= takenOver;
  // Settings that are older than those of the members were restored, and may have users that were revoked since.
  const current = kept !== null && kept.revision < newestOf(shards) ? { ...kept, users: [] } : kept;
  const known = needsNewRevision && current !== null ? { ...current, revision: 0 } : current;
  // An async member that became the primary would omit events from a capture that has started.
  const startable = captures.filter(
    ({ name }) => !hasAsyncMember(shards) || kept?.captures?.some((one) => one.name === name),
  );
  return decideSettings(acl, known, newestOf(shards), parameters, trust, startable);
}

export function hasAsyncMember(shards: readonly Pick<ShardView, 'members'>[]): boolean {
  return shards.some(({ members }) =>
    members.some(({ status }) => status?.kind === 'data' && status.isAsync),
  );
}

/**
 * Returns the desired settings. If the ACL is missing, the last applied users are kept; if there were none, no user is
 * enabled. The invalid parts of a user keep their last applied state. A deleted user is revoked regardless of the ACL, and a later
 * user with the same name does not inherit its permissions.
 * @param newestRevision the highest revision that any member reports
 * @param trust the current token keys, or null to keep the stored ones. Only settings with a token user contain them.
 */
export function decideSettings(
  acl: ObservedAcl,
  kept: Settings | null,
  newestRevision: number,
  parameters: Parameters = {},
  trust: TokenTrust | null = null,
  captures: readonly CaptureDefinition[] = [],
): SettingsDecision {
  const users = desiredUsers(acl, kept);
  const tokenTrust = hasTokenUser(users) ? (trust ?? kept?.tokenTrust) : undefined;
  const asApplied =
    kept !== null &&
    kept.revision >= newestRevision &&
    sameUsers(kept.users, users) &&
    users.every(({ name, uid }) => (uidIn(kept, name) ?? uid) === uid) &&
    JSON.stringify(kept.tokenTrust) === JSON.stringify(tokenTrust) &&
    JSON.stringify(kept.captures ?? []) === JSON.stringify(captures) &&
    JSON.stringify(kept.parameters) === JSON.stringify(parameters);
  const aclName =
    acl.state === 'found' ? acl.name : acl.state === 'missing' ? kept?.aclName : undefined;
  if (asApplied && originsOf(kept.users) === originsOf(users) && kept.aclName === aclName) {
    return { settings: kept, changed: false };
  }
  // Members need no new revision for uids that the stored settings lacked, or for the origin of the users.
  const revision = asApplied ? kept.revision : Math.max(kept?.revision ?? 0, newestRevision) + 1;
  const tokens = tokenTrust === undefined ? {} : { tokenTrust };
  const feeds = captures.length === 0 ? {} : { captures };
  const origin = aclName === undefined ? {} : { aclName };
  return {
    settings: { revision, users, parameters, ...origin, ...tokens, ...feeds },
    changed: true,
  };
}

/** True if a client gets access without a password or a token. */
export function hasOpenUser(users: readonly UserSetting[]): boolean {
  return users.some(({ on, noPassword }) => on && noPassword);
}

/** True if the settings are those of the built-in ACL open-access. */
export function isOpenToAll({ users }: Settings): boolean {
  return hasOpenUser(users.filter(isBuiltIn));
}

/** True if one of the users logs in with tokens. */
export function hasTokenUser(users: readonly UserSetting[]): boolean {
  return users.some(({ tokenSubjects }) => tokenSubjects !== undefined);
}

/** Returns the names of the Users that `kept` was built from. */
export function keptUserNames(kept: Settings | null): readonly string[] {
  return (kept?.users ?? []).filter((user) => !isBuiltIn(user)).map(({ name }) => name);
}

function originsOf(users: readonly UserSetting[]): string {
  return JSON.stringify(users.map(({ uid, passwordSources = [] }) => [uid, passwordSources]));
}

function uidIn(kept: Settings, name: string): string | undefined {
  return kept.users.find((user) => user.name === name)?.uid;
}

export function desiredUsers(acl: ObservedAcl, kept: Settings | null): readonly UserSetting[] {
  if (acl.state === 'open') return [OPEN_DEFAULT_USER];
  const users: UserSetting[] = [];
  for (const { name, uid, setting } of acl.users) {
    const last = kept?.users.find((user) => user.name === name && !isBuiltIn(user));
    const isSame = last !== undefined && (last.uid ?? uid) === uid;
    if (acl.state === 'missing' && !isSame) continue;
    const own = isSame ? last : undefined;
    const next = setting === null ? own : resolveUser(setting, own);
    if (next) users.push({ ...next, uid });
  }
  if (!users.some((user) => user.name === DEFAULT_USER)) {
    const builtIn = acl.state === 'missing' ? kept?.users.find(isBuiltIn) : undefined;
    users.push(builtIn ?? DISABLED_DEFAULT_USER);
  }
  return users.toSorted((one, other) => (one.name < other.name ? -1 : 1));
}

/** True for a user that the operator generated. It must not outlive the ACL that it was generated for. */
function isBuiltIn(user: UserSetting): boolean {
  return (
    user.uid === undefined &&
    (sameUsers([user], [OPEN_DEFAULT_USER]) || sameUsers([user], [DISABLED_DEFAULT_USER]))
  );
}

/** True if `users` has a user with this name and other passwords or permissions. */
export function hasOtherVersion(users: readonly UserSetting[], user: RequestedUser): boolean {
  return users.some(
    (other) => other.name === user.name && !sameUsers([other], [resolveUser(user, other) ?? user]),
  );
}

function sameUsers(one: readonly UserSetting[], other: readonly UserSetting[]): boolean {
  return JSON.stringify(one.map(canonical)) === JSON.stringify(other.map(canonical));
}

function canonical(user: UserSetting): readonly unknown[] {
  const { name, on, noPassword, accessString, passwordSha256, tokenSubjects } = user;
  return [name, on, noPassword, accessString, passwordSha256, tokenSubjects];
}
