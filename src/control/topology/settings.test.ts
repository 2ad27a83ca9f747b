import { expect, test } from 'vitest';
import type { Settings, UserSetting } from '#protocol/admin/wire.ts';
import { type ObservedAcl, type AdmittedUser, decideSettings, keptUserNames } from './settings.ts';

function setting(name: string, password = 'aa'): UserSetting {
  const accessString = 'on ~* +@all';
  return { name, on: true, passwordSha256: [password], noPassword: false, accessString };
}

function user(name: string, uid = `uid-${name}`): AdmittedUser {
  return { name, uid, setting: setting(name) };
}

function acl(state: 'found' | 'missing', ...users: readonly AdmittedUser[]): ObservedAcl {
  return { state, name: 'my-acl', users };
}

/** Returns the stored settings after an ACL with `users` was applied. */
function applied(...users: readonly AdmittedUser[]): Settings {
  return decideSettings(acl('found', ...users), null, 0).settings;
}

function admitted({ settings }: { readonly settings: Settings }): readonly string[] {
  return settings.users.filter(({ on }) => on).map(({ name }) => name);
}

test('the applied users are kept while their ACL is missing', () => {
  const kept = applied(user('a'), user('b'));
  const decision = decideSettings(acl('missing', user('a'), user('b')), kept, kept.revision);
  expect(decision).toEqual({ settings: kept, changed: false });
});

test('a deleted user is revoked though its ACL is missing', () => {
  const kept = applied(user('a'), user('b'));
  const decision = decideSettings(acl('missing', user('b')), kept, kept.revision);
  expect(decision.settings.revision).toBe(kept.revision + 1);
  expect(admitted(decision)).toEqual(['b']);
});

test('a deleted User default is off though its ACL is missing', () => {
  const everything = { ...setting('default'), passwordSha256: [], noPassword: true };
  const anyone = { ...everything, accessString: 'on ~* &* +@all' };
  const kept = applied({ name: 'default', uid: 'uid-default', setting: anyone });
  expect(admitted({ settings: kept })).toEqual(['default']);
  expect(admitted(decideSettings(acl('missing'), kept, kept.revision))).toEqual([]);
});

test('a new password is applied while the ACL is missing', () => {
  const kept = applied(user('a'));
  const changed = { ...user('a'), setting: setting('a', 'bb') };
  const { settings } = decideSettings(acl('missing', changed), kept, kept.revision);
  expect(settings.users).toContainEqual({ ...changed.setting, uid: 'uid-a' });
});

test('a recreated user inherits nothing from its predecessor with the same name', () => {
  const kept = applied(user('a'));
  const again = user('a', 'uid-later');
  expect(admitted(decideSettings(acl('missing', again), kept, kept.revision))).toEqual([]);
  const unusable = { ...again, setting: null };
  expect(admitted(decideSettings(acl('found', unusable), kept, kept.revision))).toEqual([]);
  const broken = { ...user('a'), setting: null };
  expect(admitted(decideSettings(acl('found', broken), kept, kept.revision))).toEqual(['a']);
});

test('settings from an operator that stored no uids gain them without a new revision', () => {
  const kept = applied(user('a'), user('default'));
  const former = { ...kept, users: kept.users.map(({ name }) => setting(name)) };
  const named = acl('found', user('a'), user('default'));
  const decision = decideSettings(named, former, former.revision);
  expect(decision).toEqual({ settings: kept, changed: true });
});

test('built-in users are not listed as Users', () => {
  expect(keptUserNames(applied(user('a')))).toEqual(['a']);
  expect(keptUserNames(decideSettings({ state: 'open' }, null, 0).settings)).toEqual([]);
});

test('only changed parameters create a new revision', () => {
  const open = { state: 'open' } as const;
  const first = decideSettings(open, null, 0, { 'slowlog-max-len': '5' }).settings;
  expect(first.parameters).toEqual({ 'slowlog-max-len': '5' });
  expect(decideSettings(open, first, 1, { 'slowlog-max-len': '5' }).changed).toBe(false);
  expect(decideSettings(open, first, 1).settings).toMatchObject({ revision: 2, parameters: {} });
});
