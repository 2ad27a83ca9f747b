import { expect, test } from 'vitest';
import { parseManifest } from '#api/schema/parse.ts';
import type { Settings } from '#protocol/admin/wire.ts';
import { decideSettings } from '#control/topology/settings.ts';
import { admittedUser, evaluateUser, readPassword } from './evaluate-user.ts';

const ALL = 'on ~* &* +@all';
const [OLD, NEW] = ['old', 'new'].map((word) => `the ${word} password of app`);

/** @param secrets the content of each Secret that the User names; undefined if it does not exist */
function apply(
  kept: Settings | null,
  accessString: string,
  secrets: Record<string, string | undefined>,
): Settings {
  const passwords = Object.keys(secrets).map((name) => ({ name, key: 'password' }));
  const user = parseManifest('User', {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'User',
    metadata: { name: 'app' },
    spec: { accessString, authenticationMode: { type: 'password', passwords } },
  });
  const read = passwords.map((one) => {
    const text = secrets[one.name];
    return readPassword(one, text === undefined ? undefined : Buffer.from(text));
  });
  const users = [admittedUser({ name: 'app', uid: 'u1' }, evaluateUser(user, read))];
  return decideSettings({ state: 'found', name: 'acl', users }, kept, 0).settings;
}

const app = ({ users }: Settings) => users.find(({ name }) => name === 'app');
const digests = (secrets: Record<string, string>) => app(apply(null, ALL, secrets))?.passwordSha256;
const BEFORE = apply(null, ALL, { a: OLD });

test.each([
  ['off', false],
  ['on ~cart:* +@read', true],
])('the access string "%s" applies although the Secret was deleted first', (accessString, on) => {
  expect(app(apply(BEFORE, accessString, { a: undefined }))).toMatchObject({
    on,
    accessString,
    passwordSha256: digests({ a: OLD }),
  });
});

test('a deleted Secret alone changes nothing', () => {
  expect(apply(BEFORE, ALL, { a: undefined })).toBe(BEFORE);
});

test.each([
  ['an invalid password', { a: 'short' }],
  ['a Secret that does not exist', { typo: undefined }],
])('a password that is replaced by %s is revoked', (_, secrets) => {
  expect(app(apply(BEFORE, ALL, secrets))?.passwordSha256).toEqual([]);
});

test('a password is revoked although the Secret of the other one is missing', () => {
  const both = apply(null, ALL, { a: OLD, b: NEW });
  expect(app(apply(both, ALL, { b: undefined }))?.passwordSha256).toEqual(digests({ b: NEW }));
});

test('an invalid access string keeps the permissions, but blocks neither off nor a new password', () => {
  expect(app(apply(BEFORE, 'on +@typo', { a: NEW }))).toMatchObject({
    on: true,
    accessString: ALL,
    passwordSha256: digests({ a: NEW }),
  });
  const off = apply(BEFORE, 'off +@typo', { a: OLD });
  expect(app(off)?.on).toBe(false);
  expect(app(apply(off, 'on +@typo', { a: OLD }))?.on).toBe(false);
});

test('a new user is not applied until all of its parts are valid', () => {
  expect(app(apply(null, ALL, { a: undefined }))).toBeUndefined();
  expect(app(apply(null, 'on +@typo', { a: OLD }))).toBeUndefined();
});

test('settings of 0.3.0 keep their passwords and their revision', () => {
  const users = BEFORE.users.map((user) => {
    const { passwordSources: _, ...released } = user;
    return released;
  });
  expect(apply({ ...BEFORE, users }, ALL, { a: OLD })).toEqual(BEFORE);
  expect(apply({ ...BEFORE, users }, ALL, { a: undefined })).toEqual(BEFORE);
});
