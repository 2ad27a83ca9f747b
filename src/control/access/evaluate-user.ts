/**
 * Validates a User and converts it to the setting that members apply. The result is used for the User's status and for
 * the settings of every cluster that has the user. Pure.
 */
import type { UserSetting } from '#protocol/admin/wire.ts';
import type { USER_CONDITIONS } from '#api/conditions/access.ts';
import type { ConditionIntent } from '#api/conditions/conditions.ts';
import type { User } from '#api/kinds.ts';
import { describeErrors } from '#api/schema/parse.ts';
import type { Parsed } from '#api/schema/parse.ts';
import { tokenSubjects } from '#api/user.ts';
import { describeAccess, isAccessError, parseAccessString } from '#protocol/acl/access-string.ts';
import { REDIS_CATALOG } from '#protocol/acl/redis-commands.ts';
import { sha256 } from '#protocol/acl/sha256.ts';
import { passwordProblem, passwordWarning } from '#control/resources/password.ts';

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
  /** null if the user cannot be applied. */
  readonly setting: UserSetting | null;
  readonly accepted: UserIntent;
  readonly ready: UserIntent;
  /** The normalized access string; '' if it is invalid. */
  readonly accessString: string;
  readonly passwordCount: number;
  readonly minimumEngineVersion: string;
}

/** Evaluates `user` with the passwords from its Secrets, which are in the order of its spec. */
export function evaluateUser(user: Parsed<User>, passwords: readonly Password[]): UserEvaluation {
  if (!user.ok) return refused('Invalid', describeErrors(user.errors));
  const { metadata, spec } = user.value;
  const rules = parseAccessString(spec.accessString, REDIS_CATALOG);
  if (isAccessError(rules)) return refused('AccessStringInvalid', rules.message);
  const on = rules.on ?? false;
  const access = describeAccess(rules.selectors);
  const digests = passwords.flatMap((password) =>
    password.state === 'ok' ? [password.sha256] : [],
  );
  const accepted: UserIntent = {
    type: 'Accepted',
    status: 'True',
    reason: 'Accepted',
    message: 'the user is valid',
  };
  const common = {
    accepted,
    accessString: `${on ? 'on' : 'off'} ${access}`,
    passwordCount: digests.length,
    minimumEngineVersion: needsSelectors(spec.accessString) ? '7.0' : '6.2',
  };
  const broken = passwords.find((password) => password.state !== 'ok');
  if (broken !== undefined) {
    const { state: reason, message } = broken;
    return { ...common, setting: null, ready: { type: 'Ready', status: 'False', reason, message } };
  }
  const setting: UserSetting = {
    name: metadata.name,
    on,
    passwordSha256: digests,
    noPassword: spec.authenticationMode.type === 'no-password',
    accessString: spec.accessString,
    ...(spec.authenticationMode.type === 'iam' ? { tokenSubjects: tokenSubjects(user.value) } : {}),
  };
  const ready = on
    ? 'ready for use by ACLs'
    : 'ready, but disabled: the access string does not contain "on"';
  const oddities = passwords.flatMap((password) =>
    password.state === 'ok' && password.oddity !== undefined ? [password.oddity] : [],
  );
  const message = [ready, ...oddities].join('; ');
  return {
    ...common,
    setting,
    ready: { type: 'Ready', status: 'True', reason: 'Active', message },
  };
}

/** Selectors and key permissions were added in Redis 7.0. */
function needsSelectors(accessString: string): boolean {
  return /[(%]/.test(accessString);
}

function refused(reason: 'Invalid' | 'AccessStringInvalid', message: string): UserEvaluation {
  return {
    setting: null,
    accepted: { type: 'Accepted', status: 'False', reason, message },
    ready: { type: 'Ready', status: 'False', reason: 'NotAccepted', message },
    accessString: '',
    passwordCount: 0,
    minimumEngineVersion: '6.2',
  };
}
