import { expect, test } from 'vitest';
import { peersBody, settingsBody } from './bodies.ts';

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
      problems: ['users[0] has tokenSubjects and must accept no password'],
    });
  }
});

test('a null field counts as absent, and an unknown field is dropped', () => {
  const body = { ...SETTINGS, tokenTrust: null, users: [{ ...USER, uid: null, newer: 1 }] };
  expect(settingsBody(body)).toStrictEqual({ value: SETTINGS });
});

test('every wrong field is reported with its path', () => {
  expect(settingsBody({ users: [USER, { ...USER, on: 1 }], parameters: [] })).toEqual({
    problems: [
      'revision is required',
      'users[1].on must be true or false',
      'parameters must be an object of at most 100 strings',
    ],
  });
});

test('a list of peers may name all members of the largest cluster', () => {
  const peer = { shard: '0001', kind: 'log', host: 'host', peerPort: 1, clientPort: 2 };
  const members = Array.from({ length: 500 * 7 }, (_, at) => ({ ...peer, name: `member-${at}` }));
  expect(peersBody({ members })).toHaveProperty('value.length', members.length);
});
