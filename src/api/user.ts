/**
 * Declares the User resource. The object's name is the Redis user name, and passwords come only from Secrets. This file
 * checks only that the access string contains no password; the controller validates its ACL rules.
 */
import type { ObjectMeta } from './object.ts';
import {
  conditions,
  observedGeneration,
  requiredName,
  secretKey,
  USER_NAME,
} from './schema/blocks.ts';
import { nameRule, rule } from './schema/rules.ts';
import type { Named, Rule } from './schema/rules.ts';
import { choice, integer, list, object, present, required, set, text } from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';

export const ACCESS_STRING_LENGTH = 4096;

export const userSpec = object('The desired state of the user.', {
  accessString: required(
    text('The permissions of the user in ACL SETUSER syntax, such as on ~* +@all.', {
      maxLength: ACCESS_STRING_LENGTH,
      pattern: '^[^\\x00-\\x1f\\x7f]*$',
    }),
  ),
  authenticationMode: required(
    object('How the user authenticates.', {
      type: required(
        choice(
          'password: with one of the listed passwords, or with a generated one if none is listed. no-password: with the user name alone. iam: with a ServiceAccount token.',
          ['password', 'no-password', 'iam'],
        ),
      ),
      passwords: present(
        list(
          'Secret keys with one password, or two during a rotation. A password must be 16 to 128 bytes long. If the list is ' +
            'empty, each cluster generates a password and stores it in the Secret CLUSTER-connection-USER.',
          secretKey,
          2,
        ),
      ),
      serviceAccounts: present(
        set(
          'With type iam, the ServiceAccounts in the same namespace that can log in. Defaults to the one with the name of the user.',
          requiredName('The name of a ServiceAccount.'),
          20,
        ),
      ),
    }),
  ),
});

export type UserSpec = ValueOf<typeof userSpec>;

export function generatesPassword({ authenticationMode: { type, passwords } }: UserSpec): boolean {
  return type === 'password' && passwords.length === 0;
}

/** Returns the `sub` claims of the tokens that log in as the user; empty unless its type is `iam`. */
export function tokenSubjects({
  metadata,
  spec,
}: {
  readonly metadata: Pick<ObjectMeta, 'name' | 'namespace'>;
  readonly spec: UserSpec;
}): readonly string[] {
  const { type, serviceAccounts } = spec.authenticationMode;
  if (type !== 'iam') return [];
  const names = serviceAccounts.length === 0 ? [metadata.name] : serviceAccounts.toSorted();
  return names.map((name) => `system:serviceaccount:${metadata.namespace ?? 'default'}:${name}`);
}

export const userStatus = object('The observed state of the user.', {
  observedGeneration,
  phase: choice('A summary for display. Use the conditions in automation.', [
    'active',
    'modifying',
    'deleting',
    'failed',
  ]),
  accessString: text('The normalized access string.', {
    maxLength: ACCESS_STRING_LENGTH * 2,
  }),
  passwordCount: integer('The number of applied passwords.', { minimum: 0, maximum: 2 }),
  minimumEngineVersion: text('The oldest engine version that supports the access string.', {
    maxLength: 16,
  }),
  aclNames: present(set('The ACLs that include the user.', text('An ACL.', USER_NAME), 500)),
  gatewaySecrets: set(
    'The password Secrets that the AWS gateway created. Each is deleted once the spec no longer references it.',
    requiredName('The name of a Secret.'),
    20,
  ),
  conditions,
});

export type UserStatus = ValueOf<typeof userStatus>;

const SECRET_TOKEN = '(^|[ (])([><#!]|(nopass|resetpass|reset)($|[ )]))';
const SECRET_TOKEN_MATCHER = new RegExp(SECRET_TOKEN, 'i');

/** Returns whether the access string adds or removes a password. */
export function setsPassword(accessString: string): boolean {
  return SECRET_TOKEN_MATCHER.test(accessString);
}

export const userRootRules: readonly Rule<Named>[] = [nameRule('U1')];

export const userRules: readonly Rule<UserSpec>[] = [
  rule({
    id: 'U2',
    name: 'NoSecrets',
    field: 'accessString',
    isSecret: true,
    cel: `!self.accessString.matches('(?i)${SECRET_TOKEN}')`,
    message:
      'accessString must not set passwords: remove nopass, resetpass, reset and rules that start with > < # or !, ' +
      'and use authenticationMode',
    check: (self) => !setsPassword(self.accessString),
  }),
  rule({
    id: 'U3',
    name: 'PasswordsMatchType',
    field: 'authenticationMode',
    cel: "self.authenticationMode.type == 'password' || self.authenticationMode.?passwords.orValue([]).size() == 0",
    message: 'authenticationMode.passwords requires type password',
    check: ({ authenticationMode: { type, passwords } }) =>
      type === 'password' || passwords.length === 0,
  }),
  rule({
    id: 'U4',
    name: 'ServiceAccountsMatchType',
    field: 'authenticationMode',
    cel: "self.authenticationMode.type == 'iam' || self.authenticationMode.?serviceAccounts.orValue([]).size() == 0",
    message: 'authenticationMode.serviceAccounts requires type iam',
    check: ({ authenticationMode: { type, serviceAccounts } }) =>
      type === 'iam' || serviceAccounts.length === 0,
  }),
];
