/**
 * The settings that the members shall have: users out of the ACL and the parameters, under a revision that only
 * rises. They are kept before any shard is given them, so that every shard gets the same content under the same
 * revision, whenever the operator is killed. Pure; the operator and local mode both go by it.
 */
import type { MemberStatus, Settings, UserSetting } from '#admin-client/wire.ts';
import type { ShardView } from './shard.ts';

/** A user that is there, as far as it is usable. */
export interface AdmittedUser {
  readonly name: string;
  readonly uid: string;
  /** null: it exists but cannot be used as it is. */
  readonly setting: Settings['users'][number] | null;
}

export type AclFacts =
  | { readonly state: 'open' }
  | {
      readonly state: 'found' | 'missing';
      readonly name: string;
      /** Those that the ACL names; where it is missing, those that were applied last. */
      readonly users: readonly AdmittedUser[];
    };

/** The user that a connection is before it says who it is. */
const DEFAULT_USER = 'default';

/** Everyone may do everything: the ACL that exists without an object. */
const EVERYONE: UserSetting = {
  name: DEFAULT_USER,
  on: true,
  passwordSha256: [],
  noPassword: true,
  accessString: 'on ~* &* +@all',
};

/** What `default` is in an ACL that has no User of that name: there, and nobody. */
const NOBODY: UserSetting = {
  name: DEFAULT_USER,
  on: false,
  passwordSha256: [],
  noPassword: false,
  accessString: 'off -@all',
};

/** By name, in the order of the names. */
export type Parameters = Settings['parameters'];

export interface SettingsDecision {
  readonly settings: Settings;
  /** Differs from what is kept: store it first. */
  readonly changed: boolean;
}

/**
 * What the members shall have, by what those of all shards report. Volumes that are being taken over bring the settings
 * of before: what is decided has to be newer than these.
 */
export function settingsFor(
  acl: AclFacts,
  parameters: Parameters,
  kept: Settings | null,
  shards: readonly Pick<ShardView, 'formation' | 'members'>[],
): SettingsDecision {
  const newestOf = (some: readonly Pick<ShardView, 'members'>[]): number => {
    const members = some.flatMap((shard) => shard.members);
    return Math.max(0, ...members.map(({ status }) => status?.settingsRevision ?? 0));
  };
  const takenOver = newestOf(shards.filter(({ formation }) => formation.step === 'record'));
  const isOutranked = kept !== null && kept.revision <= takenOver;
  const known = isOutranked ? { ...kept, revision: 0 } : kept;
  return decideSettings(acl, known, newestOf(shards), parameters);
}

/** Has the member yet to be given `settings`? A primary gets them, its replicas have them from its log. */
export function lacksSettings(
  { settingsRevision }: Pick<MemberStatus, 'settingsRevision'>,
  { revision }: Settings,
): boolean {
  return settingsRevision < revision;
}

/**
 * What the members shall have. A missing ACL keeps the users that were applied last, and admits nobody where none
 * were. A user that cannot be used as it is keeps its last applied state; one that is gone is revoked, whatever
 * became of the ACL, and what it could do does not pass to a later one of its name.
 * @param newestRevision the highest revision that any member reports
 */
export function decideSettings(
  acl: AclFacts,
  kept: Settings | null,
  newestRevision: number,
  parameters: Parameters = {},
): SettingsDecision {
  const users = desiredUsers(acl, kept);
  const asApplied =
    kept !== null &&
    kept.revision >= newestRevision &&
    sameUsers(kept.users, users) &&
    JSON.stringify(kept.parameters) === JSON.stringify(parameters);
  if (asApplied && users.every((user) => uidIn(kept, user.name) === user.uid)) {
    return { settings: kept, changed: false };
  }
  // Members know nothing of uids: the same users keep their revision.
  const revision = asApplied ? kept.revision : Math.max(kept?.revision ?? 0, newestRevision) + 1;
  return { settings: { revision, users, parameters }, changed: true };
}

/** Names of the Users that `kept` was made from. */
export function keptUserNames(kept: Settings | null): readonly string[] {
  return (kept?.users ?? []).filter((user) => !isBuiltIn(user)).map(({ name }) => name);
}

function uidIn(kept: Settings, name: string): string | undefined {
  return kept.users.find((user) => user.name === name)?.uid;
}

function desiredUsers(acl: AclFacts, kept: Settings | null): readonly UserSetting[] {
  if (acl.state === 'open') return [EVERYONE];
  const users: UserSetting[] = [];
  for (const { name, uid, setting } of acl.users) {
    const last = kept?.users.find((user) => user.name === name && !isBuiltIn(user));
    const isSame = last !== undefined && (last.uid ?? uid) === uid;
    if (acl.state === 'missing' && !isSame) continue;
    if (setting !== null) users.push({ ...setting, uid });
    else if (isSame) users.push({ ...last, uid });
  }
  if (!users.some((user) => user.name === DEFAULT_USER)) {
    const builtIn = acl.state === 'missing' ? kept?.users.find(isBuiltIn) : undefined;
    users.push(builtIn ?? NOBODY);
  }
  return users.toSorted((one, other) => (one.name < other.name ? -1 : 1));
}

/** Made by us, not from a User: it must not outlive the ACL that it was made for. */
function isBuiltIn(user: UserSetting): boolean {
  return user.uid === undefined && (sameUsers([user], [EVERYONE]) || sameUsers([user], [NOBODY]));
}

function sameUsers(one: readonly UserSetting[], other: readonly UserSetting[]): boolean {
  return JSON.stringify(one.map(canonical)) === JSON.stringify(other.map(canonical));
}

function canonical(user: UserSetting): readonly unknown[] {
  const { name, on, noPassword, accessString, passwordSha256 } = user;
  return [name, on, noPassword, accessString, ...passwordSha256];
}
