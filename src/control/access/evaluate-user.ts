/**
 * Validates a User and converts it to the setting that members apply. The result is used for the User's status and for
 * the settings of every cluster that has the user. Pure.
 */
import type { USER_CONDITIONS } from '#api/conditions/access.ts';
import type { ConditionIntent } from '#api/conditions/conditions.ts';
import type { User } from '#api/kinds.ts';
import type { ObjectMeta } from '#api/object.ts';
import { describeErrors } from '#api/schema/parse.ts';
import type { Parsed } from '#api/schema/parse.ts';
import { generatesPassword, tokenSubjects } from '#api/user.ts';
import { describeAccess, isAccessError, parseAccessString } from '#protocol/acl/access-string.ts';
import { REDIS_CATALOG } from '#protocol/acl/redis-commands.ts';
import { sha256 } from '#protocol/acl/sha256.ts';
import { passwordProblem, passwordWarning } from '#control/resources/password.ts';
import type { AdmittedUser } from '#control/topology/settings.ts';
import { GENERATED, type RequestedUser } from './requested-user.ts';

/** The result of reading one password reference. */
export type Password =
  | { readonly state: 'ok'; readonly sha256: string; readonly oddity?: string }
  | {
      readonly state: 'SecretNotFound' | 'SecretKeyMissing' | 'PasswordLength';
      readonly message: string;
    };

/** @param secret the content of the referenced Secret: null if it lacks the key, and undefined if it does not exist. */
export function readPassword(
  { name, key }: { readonly name: string; readonly key: string },
  secret: Uint8Array | null | undefined,
): Password {
  if (secret === undefined) return { state: 'SecretNotFound', message: `Secret ${name} not found` };
  if (secret === null)
    return { state: 'SecretKeyMissing', message: `Secret ${name} has no key ${key}` };
  const where = `Secret ${name}, key ${key}`;
  const problem = passwordProblem(secret);
  if (problem !== null) return { state: 'PasswordLength', message: `${where}: ${problem}` };
  const oddity = passwordWarning(secret);
  return {
    state: 'ok',
    sha256: sha256(secret),
    ...(oddity === null ? {} : { oddity: `${where}: ${oddity}` }),
  };
}

export type UserIntent = ConditionIntent<typeof USER_CONDITIONS>;

export interface UserEvaluation {
  /** null if the object is invalid. */
  readonly setting: RequestedUser | null;
  readonly accepted: UserIntent;
  readonly ready: UserIntent;
  /** The normalized access string; '' if it is invalid. */
  readonly accessString: string;
  readonly passwordCount: number;
  readonly minimumEngineVersion: string;
}

/** Evaluates `user` with the passwords from its Secrets, which are in the order of its spec. */
export function evaluateUser(user: Parsed<User>, passwords: readonly Password[]): UserEvaluation {
  if (!user.ok) return refused('Invalid', describeErrors(user.errors), null);
  const { metadata, spec } = user.value;
  const login = { name: metadata.name, ...loginOf(user.value, passwords) };
  const { accessString } = spec;
  const rules = parseAccessString(accessString, REDIS_CATALOG);
  if (isAccessError(rules)) {
    const on = !accessString.toLowerCase().split(' ').includes('off');
    const setting = { ...login, on, accessString, hasInvalidRules: true } as const;
    return refused('AccessStringInvalid', rules.message, setting);
  }
  const on = rules.on ?? false;
  return {
    setting: { ...login, on, accessString },
    accepted: {
      type: 'Accepted',
      status: 'True',
      reason: 'Accepted',
      message: 'the user is valid',
    },
    ready: readiness(on, passwords),
    accessString: `${on ? 'on' : 'off'} ${describeAccess(rules.selectors)}`,
    passwordCount: generatesPassword(spec) ? 1 : login.passwordSha256.length,
    minimumEngineVersion: needsSelectors(accessString) ? '7.0' : '6.2',
  };
}

/** A password that was replaced by an invalid one is revoked, so only absent ones count as missing. */
function loginOf(
  user: User,
  passwords: readonly Password[],
): Omit<RequestedUser, 'name' | 'on' | 'accessString'> {
  const { type, passwords: references } = user.spec.authenticationMode;
  const read = references.map(({ name, key }, at) => ({
    ...passwords[at],
    source: `${name}/${key}`,
  }));
  const valid = read.filter((one) => one.state === 'ok');
  const missing = read.filter(({ state }) => state !== 'ok' && state !== 'PasswordLength');
  const missingSources = generatesPassword(user.spec)
    ? [GENERATED]
    : missing.map(({ source }) => source);
  return {
    passwordSha256: valid.map((one) => one.sha256),
    passwordSources: valid.map(({ source }) => source),
    noPassword: type === 'no-password',
    ...(type === 'iam' && { tokenSubjects: tokenSubjects(user) }),
    ...(missingSources.length > 0 && { missingSources }),
  };
}

function readiness(on: boolean, passwords: readonly Password[]): UserIntent {
  const broken = passwords.find((password) => password.state !== 'ok');
  if (broken !== undefined)
    return { type: 'Ready', status: 'False', reason: broken.state, message: broken.message };
  const ready = on
    ? 'ready for use by ACLs'
    : 'ready, but disabled: the access string does not contain "on"';
  const oddities = passwords.flatMap((password) =>
    password.state === 'ok' && password.oddity !== undefined ? [password.oddity] : [],
  );
  const message = [ready, ...oddities].join('; ');
  return { type: 'Ready', status: 'True', reason: 'Active', message };
}

export function admittedUser(
  { name, uid = '' }: Pick<ObjectMeta, 'name' | 'uid'>,
  { setting, ready }: UserEvaluation,
): AdmittedUser {
  return { name, uid, setting, ...(ready.status !== 'True' && { hasFault: true }) };
}

/** Selectors and key permissions were added in Redis 7.0. */
function needsSelectors(accessString: string): boolean {
  return /[(%]/.test(accessString);
}

function refused(
  reason: 'Invalid' | 'AccessStringInvalid',
  message: string,
  setting: RequestedUser | null,
): UserEvaluation {
  return {
    setting,
    accepted: { type: 'Accepted', status: 'False', reason, message },
    ready: { type: 'Ready', status: 'False', reason: 'NotAccepted', message },
    accessString: '',
    passwordCount: 0,
    minimumEngineVersion: '6.2',
  };
}
