/**
 * Declares the User resource. The object's name is the Redis user name, and passwords come only from Secrets. This file
 * checks only that the access string contains no password; the controller validates its ACL rules.
 */
import { conditions, observedGeneration, secretKey, USER_NAME } from './schema/blocks.ts';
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
          'password: with one of the listed passwords. no-password: with the user name alone.',
          ['password', 'no-password'],
        ),
      ),
      passwords: present(
        list(
          'Secret keys with one password, or two during a rotation. A password must be 16 to 128 bytes long.',
          secretKey,
          2,
        ),
      ),
    }),
  ),
});

export type UserSpec = ValueOf<typeof userSpec>;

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
  conditions,
});

export type UserStatus = ValueOf<typeof userStatus>;

const SECRET_TOKEN = '(^|[ (])([><#!]|(nopass|resetpass|reset)($|[ )]))';
const SECRET_TOKEN_MATCHER = new RegExp(SECRET_TOKEN, 'i');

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
    check: (self) => !SECRET_TOKEN_MATCHER.test(self.accessString),
  }),
  rule({
    id: 'U3',
    name: 'PasswordsMatchType',
    field: 'authenticationMode',
    cel:
      "(self.authenticationMode.type == 'password') == " +
      '(self.authenticationMode.?passwords.orValue([]).size() > 0)',
    message:
      'authenticationMode.passwords is required for type password and not allowed for type no-password',
    check: (self) =>
      (self.authenticationMode.type === 'password') ===
      self.authenticationMode.passwords.length > 0,
  }),
];
