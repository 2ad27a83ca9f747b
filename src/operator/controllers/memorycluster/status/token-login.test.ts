import { expect, test } from 'vitest';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import {
  reasonOf,
  summarizeActions,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  PRIMARY,
  REPLICA,
  SimulatedCluster,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';

const [ONE, TWO] = ['1', '2'].map((kid) => ({ kid, kty: 'RSA', n: 'AA', e: 'AQAB' }));
const SIGNER = { issuer: 'https://issuer.test', keys: [ONE, TWO] };
const FAILED = { signer: null, error: 'Forbidden', refusal: '' };

function aclOf(...tokenSubjects: string[]): Observed['acl'] {
  const setting = {
    name: 'app',
    on: true,
    passwordSha256: [],
    noPassword: false,
    accessString: 'on',
    tokenSubjects,
  };
  return { state: 'found', name: 'apps', users: [{ name: 'app', uid: 'uid', setting }] };
}

/** Reconciles after `change`. Returns the reason of the condition, followed by the actions on settings. */
function step(cluster: SimulatedCluster, change: Partial<Observed> = {}): readonly string[] {
  cluster.observed = { ...cluster.observed, ...change };
  const result = cluster.reconcile();
  const stored = result.actions.find((action) => action.type === 'store-settings');
  if (stored !== undefined) cluster.observed = { ...cluster.observed, settings: stored.settings };
  return [
    reasonOf(result.status, 'TokenLoginReady'),
    ...summarizeActions(result).filter((line) => line.includes('-settings')),
  ];
}

function withTokenUser(status: { hasTokenTrust?: boolean }): SimulatedCluster {
  const cluster = new SimulatedCluster();
  step(cluster, { acl: aclOf('a', 'b'), tokenKeys: { signer: SIGNER, error: '', refusal: '' } });
  for (const name of [PRIMARY, REPLICA])
    cluster.setStatus(name, { ...status, settingsRevision: 2 });
  return cluster;
}

test('a restarted operator that cannot read the keys keeps the stored ones and still revokes subjects', () => {
  const cluster = withTokenUser({ hasTokenTrust: true });
  expect(step(cluster)).toEqual(['KeysApplied']);
  expect(step(cluster, { tokenKeys: FAILED })).toEqual(['KeysStale']);
  expect(step(cluster, { acl: aclOf('a') })).toEqual(['Applying', 'store-settings 3']);
  expect(cluster.observed.settings?.tokenTrust).toEqual({
    ...SIGNER,
    audience: 'holdfast.dev/app/shop',
    clusterName: 'shop',
  });
});

test('new keys cause one revision, and the keys are dropped with the last token user', () => {
  const cluster = withTokenUser({ hasTokenTrust: true });
  const tokenKeys = { signer: { ...SIGNER, keys: [TWO] }, error: '', refusal: '' };
  expect(step(cluster, { tokenKeys })).toEqual(['Applying', 'store-settings 3']);
  expect(step(cluster)).toEqual(['Applying', `put-settings ${PRIMARY}`]);
  expect(step(cluster, { acl: { state: 'open' } })).toEqual(['', 'store-settings 4']);
  expect(cluster.observed.settings).not.toHaveProperty('tokenTrust');
});

test('users are applied even if no keys were ever read', () => {
  expect(step(new SimulatedCluster(), { acl: aclOf('a'), tokenKeys: FAILED })).toEqual([
    'KeysUnavailable',
    'store-settings 2',
  ]);
});

test.each([
  [
    { refusal: 'unknown-key', error: '' },
    'False TokenRefused',
    /no key of https:.*tokenLogin\.jwksUrl/,
  ],
  [
    { refusal: 'unknown-key', error: 'issuer: timed out' },
    'False TokenRefused',
    /timed out.*operatorEgress/,
  ],
  [{ refusal: 'wrong-issuer', error: '' }, 'False TokenRefused', /tokenLogin\.issuer/],
  [{ refusal: 'expired', error: '' }, 'False TokenRefused', /clocks/],
  [{ error: '' }, 'Unknown KeysUntested', /--token-test-file/],
])('with %o, applied keys are not reported as ready', (keys, expected, remedy) => {
  const cluster = withTokenUser({ hasTokenTrust: true });
  cluster.observed = { ...cluster.observed, tokenKeys: { signer: SIGNER, ...keys } };
  const found = cluster
    .reconcile()
    .status.conditions.find(({ type }) => type === 'TokenLoginReady');
  expect(`${found?.status} ${found?.reason}`).toBe(expected);
  expect(found?.message).toMatch(remedy);
});
