/**
 * Plans the generated passwords of a cluster's users. Pure.
 *
 * No login fails during a rotation. `rotate-password` adds a password to the members first, and then publishes it in
 * the connection Secret. The old password stays valid until `revoke-password`, because a pod reads its environment only
 * when it starts. Members and connection Secrets get only passwords that are already stored.
 */
import { isDeepStrictEqual } from 'node:util';
import { connectionSecretName } from '#api/names.ts';
import { sha256 } from '#protocol/acl/sha256.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { GeneratedPassword, Observed } from '#operator/controllers/memorycluster/observed.ts';
import { GENERATED, hasGeneratedPassword } from '#control/access/requested-user.ts';
import { type EndedCommand, newCommands, resultText } from '#control/shards/commands.ts';
import type { AdmittedUser, ObservedAcl } from '#control/topology/settings.ts';

export interface PasswordPlan {
  readonly actions: readonly Action[];
  readonly ended: readonly EndedCommand[];
}

type Known = Pick<Observed, 'acl' | 'passwords'>;

/** A later User with the same name does not inherit the password. */
function passwordOf(
  { passwords }: Known,
  { name, uid }: AdmittedUser,
): GeneratedPassword | undefined {
  return passwords.find((one) => one.user === name && [uid, ''].includes(one.uid));
}

function digestsOf({ current, next, previous }: GeneratedPassword): readonly string[] {
  const valid = [previous, current, next].filter((one) => one !== undefined);
  return valid.map((one) => sha256(new TextEncoder().encode(one)));
}

/** Returns the password that each user with a generated password should have; `current` is '' if it has none yet. */
export function wantedPasswords(known: Known): readonly GeneratedPassword[] {
  return (known.acl.state === 'open' ? [] : known.acl.users).flatMap((user) => {
    const stored = passwordOf(known, user);
    const keeps = user.setting === null ? stored !== undefined : hasGeneratedPassword(user.setting);
    return keeps ? [{ user: user.name, current: '', ...stored, uid: user.uid }] : [];
  });
}

/** Returns the ACL with the digests of the stored passwords. */
export function aclWithPasswords(known: Known): ObservedAcl {
  const { acl } = known;
  if (acl.state === 'open') return acl;
  const users = acl.users.map((user) => {
    const stored = hasGeneratedPassword(user.setting) ? passwordOf(known, user) : undefined;
    if (stored === undefined || user.setting === null) return user;
    const passwordSha256 = digestsOf(stored);
    const passwordSources = passwordSha256.map(() => GENERATED);
    const setting = { ...user.setting, passwordSha256, passwordSources, missingSources: [] };
    return { ...user, setting };
  });
  return { ...acl, users };
}

export function planPasswords(view: ClusterView): PasswordPlan {
  const { observed } = view;
  const wanted = new Map(wantedPasswords(observed).map((one) => [one.user, published(view, one)]));
  const ended: EndedCommand[] = [];
  for (const { name, argument, token } of newCommands(observed)) {
    if (name !== 'rotate-password' && name !== 'revoke-password') continue;
    const user = argument || 'default';
    const password = wanted.get(user);
    const outcome =
      password === undefined
        ? `the user ${user} has no generated password in this cluster`
        : (name === 'rotate-password' ? rotate : revoke)(view, password, token);
    if (typeof outcome === 'string') ended.push({ name, token, result: resultText(outcome) });
    else wanted.set(user, outcome);
  }
  const passwords = [...wanted.values()];
  if (isDeepStrictEqual(passwords, observed.passwords)) return { actions: [], ended };
  const removed = observed.passwords.map(({ user }) => user).filter((user) => !wanted.has(user));
  return { actions: [{ type: 'store-passwords', passwords, removed }], ended };
}

/** Makes the next password the current one, once the members accept it. */
function published(view: ClusterView, password: GeneratedPassword): GeneratedPassword {
  const { next, ...rest } = password;
  if (next === undefined || !isInEffect(view, password)) return password;
  return { ...rest, current: next, previous: password.current };
}

/** The next state of the password or, once the command has ended, its refusal, which is '' after a success. */
type Outcome = GeneratedPassword | string;

function rotate(view: ClusterView, password: GeneratedPassword, token: string): Outcome {
  const secret = `Secret/${connectionSecretName(view.context.name, password.user)}`;
  const error = view.observed.applyErrors.find(({ object }) => object === secret);
  if (error !== undefined)
    return `the operator cannot write ${secret} (${error.reason}): ${error.message}`;
  if (password.token === token)
    return password.next === undefined && isInEffect(view, password) ? '' : password;
  if ((password.next ?? password.previous) === undefined) return { ...password, next: '', token };
  return `the user ${password.user} still has its previous password: run revoke-password first`;
}

/** Waits for a rotation in progress, whose old password is the one to revoke. */
function revoke(view: ClusterView, password: GeneratedPassword): Outcome {
  const { previous, ...rest } = password;
  const isDone = (password.next ?? previous) === undefined && isInEffect(view, password);
  return isDone ? '' : rest;
}

/**
 * True if the password is stored, and every member that serves clients accepts exactly its values. Other members catch
 * up before they serve, so a member that is down does not delay a revocation.
 */
function isInEffect({ observed, settled }: ClusterView, password: GeneratedPassword): boolean {
  const { settings, passwords } = observed;
  const applied = settings?.users.find(({ name }) => name === password.user);
  if (settings === null || !passwords.some((one) => isDeepStrictEqual(one, password))) return false;
  return (
    isDeepStrictEqual(applied?.passwordSha256, digestsOf(password)) &&
    settled.every(
      ({ serves, present }) =>
        serves &&
        present.every(
          ({ kind, status }) =>
            kind !== 'data' ||
            status === null ||
            (!status.ready && status.role !== 'primary') ||
            status.settingsRevision >= settings.revision,
        ),
    )
  );
}
