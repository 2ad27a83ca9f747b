import { expect, test } from 'vitest';
import { API_VERSION, type Kind } from '#api/kinds.ts';
import { deletionOf } from './deletion.ts';
import { type Manifest, redactAccessString } from './redaction.ts';
import { risksOf } from './risks.ts';
import { compactSpec, patchBetween, type Spec, withValue } from './spec.ts';
import { summaryOf } from './summary.ts';
import { inputErrors, rejectionError } from './validation.ts';

function manifest(spec: Spec, kind: Kind = 'MemoryCluster'): Manifest {
  return { apiVersion: API_VERSION, kind, metadata: { name: 'shop' }, spec };
}

test('a compact spec omits empty defaults, but keeps significant empty values and unknown fields', () => {
  const kept = { access: { from: [{ podSelector: {} }] }, future: {}, numShards: 1 };
  expect(compactSpec('MemoryCluster', { ...kept, image: '', resources: { limits: {} } })).toEqual(
    kept,
  );
});

test('a patch contains only the edited fields', () => {
  const before = { image: 'a', storage: { size: '1Gi', future: 1 }, securityGroupIds: ['a'] };
  const after = withValue(withValue(before, 'storage.size', '2Gi'), 'image', undefined);
  expect(patchBetween(before, after)).toEqual({ image: null, storage: { size: '2Gi' } });
});

test('an unknown field is an error only if the edit adds it', () => {
  const errors = inputErrors(
    'MemoryCluster',
    manifest({ future: 1, typo: 1 }),
    manifest({ future: 1 }),
  );
  expect(errors).toEqual([{ field: 'spec.typo', message: 'is not a known field' }]);
});

test('a rejection by the API server is attributed to its field', () => {
  expect(
    rejectionError('MemoryCluster.holdfast.dev "a" is invalid: spec.port: Invalid value'),
  ).toEqual({ field: 'spec.port', message: 'Invalid value' });
  expect(rejectionError('denied by a policy')).toEqual({
    field: '',
    message: 'denied by a policy',
  });
});

test.each<[Spec, Spec, string]>([
  [{ numShards: 10 }, { numShards: 9 }, 'Shards are removed'],
  [{ numShards: 3 }, {}, 'Shards are removed'],
  [{}, { numReplicasPerShard: 0 }, 'Replicas are removed'],
  [{ transactionLog: { copies: 5 } }, {}, 'fewer log copies'],
  [{}, { suspend: true }, 'All members stop'],
  [{}, { durability: 'async' }, 'lose acknowledged writes'],
  [{ aclName: 'staff' }, { aclName: 'open-access' }, 'Open access'],
  [{ changeCaptures: [{ name: 'a' }] }, {}, 'removed capture'],
  [{ changeCaptures: [{ name: 'a' }] }, { changeCaptures: [{ name: 'b' }] }, 'removed capture'],
])('the change from %j to %j has a risk', (before, after, text) => {
  expect(risksOf('MemoryCluster', before, after)).toEqual([expect.stringContaining(text)]);
});

test('growth and explicit defaults have no risk', () => {
  expect(risksOf('MemoryCluster', {}, { numShards: 3, durability: 'sync' })).toEqual([]);
  const changeCaptures = [{ name: 'b' }, { name: 'a', maxBytes: '64Mi' }];
  expect(risksOf('MemoryCluster', { changeCaptures: [{ name: 'a' }] }, { changeCaptures })).toEqual(
    [],
  );
  expect(risksOf('ACL', { userNames: ['a'] }, { userNames: ['b', 'a'] })).toEqual([]);
});

test('an access string is redacted only if it sets a password', () => {
  expect(redactAccessString('on ~token:* +@all')).toBe('on ~token:* +@all');
  expect(redactAccessString('on (>hunter2)')).toBe('(redacted)');
});

test('the consequences of a deletion follow the reclaim policy', () => {
  const textOf = (spec: Spec): string =>
    deletionOf('MemoryCluster', manifest(spec)).consequences.join(' ');
  expect(textOf({})).toContain('are kept');
  expect(textOf({ storage: { reclaimPolicy: 'Delete' } })).toContain('permanently deleted');
});

test('an object that is not ready has a cause and a remedy', () => {
  const acl = manifest({}, 'ACL');
  const conditions = [
    { type: 'Ready', status: 'False', reason: 'UserNotFound', message: 'no app' },
  ];
  expect(summaryOf('ACL', acl).readiness).toBe('In progress');
  expect(summaryOf('ACL', { ...acl, status: { observedGeneration: 1, conditions } })).toMatchObject(
    {
      readiness: 'Needs attention',
      findings: [{ message: 'no app', remedy: expect.stringContaining('Create the User') }],
    },
  );
});
