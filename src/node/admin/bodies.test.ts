import { expect, test } from 'vitest';
import { settingsBody } from './bodies.ts';

const USER = {
  name: 'pod',
  on: true,
  passwordSha256: [],
  noPassword: false,
  accessString: '+@all',
  tokenSubjects: ['a'],
};
const TRUST = { issuer: 'issuer', audience: 'audience', clusterName: 'shop' };
const SETTINGS = { revision: 1, users: [USER], parameters: {} };

test('missing or unusable token keys do not block a change of users', () => {
  expect(settingsBody(SETTINGS)).toEqual({ value: SETTINGS });
  const tokenTrust = { ...TRUST, keys: [{ kty: 'new', x5c: [], e: 3 }] };
  expect(settingsBody({ ...SETTINGS, tokenTrust })).toEqual({
    value: { ...SETTINGS, tokenTrust: { ...TRUST, keys: [{ kty: 'new' }] } },
  });
});

test('a token user that could log in on an older member is refused', () => {
  for (const password of [{ noPassword: true }, { passwordSha256: ['0'.repeat(64)] }]) {
    expect(settingsBody({ ...SETTINGS, users: [{ ...USER, ...password }] })).toEqual({
      problems: ['user pod has tokenSubjects and must accept no password'],
    });
  }
});
