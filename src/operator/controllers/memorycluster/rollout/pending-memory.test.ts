/** Tests the rule that a changed eviction policy evicts no key for which the specified memory has room. */
import { expect, test } from 'vitest';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  reasonOf,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  PRIMARY,
  REPLICA,
  SimulatedCluster,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';

const MIB = 2 ** 20;
const SMALL = { resources: { limits: { memory: '320Mi' } } };
const LARGER = { resources: { limits: { memory: '512Mi' } } };
const EVICTS = { parameters: { 'maxmemory-policy': 'allkeys-lru', timeout: '30' } };

function filled(dataMib: number): SimulatedCluster {
  const fill = { memoryBytes: dataMib * MIB, maxmemoryBytes: 48 * MIB };
  return new SimulatedCluster(SMALL)
    .setStatus(REPLICA, fill)
    .setStatus(PRIMARY, { ...fill, reservedBytes: 20 * MIB });
}

function storedParameters({ observed, now }: SimulatedCluster): object | undefined {
  return plan(observed, now).actions.find((one) => one.type === 'store-settings')?.settings
    .parameters;
}

test('a full cluster gets an eviction policy after all data members have the added memory', () => {
  const cluster = filled(37).write({ ...LARGER, ...EVICTS });
  expect(storedParameters(cluster)).toEqual({ timeout: '30' });
  const status = cluster.settle();
  expect(reasonOf(status, 'Accepted')).toBe('EvictionRefused');
  expect(status.conditions).not.toContainEqual(expect.objectContaining({ type: 'Stalled' }));
  expect(cluster.disruptions).toContainEqual(expect.stringMatching(`^restart.*${PRIMARY}`));
  for (const name of [PRIMARY, REPLICA]) {
    expect(storedParameters(cluster)).toEqual({ timeout: '30' });
    cluster.setStatus(name, { maxmemoryBytes: 192 * MIB });
  }
  expect(storedParameters(cluster)).toEqual(EVICTS.parameters);
});

test('the policy waits for a member that has the old limit and does not respond', () => {
  const cluster = filled(1).setPod(REPLICA, { resources: { requests: {}, ...SMALL.resources } });
  const { observed } = cluster.write({ ...LARGER, ...EVICTS });
  cluster.observed = withMember(observed, { ...changed(observed, REPLICA, {}), status: null });
  expect(storedParameters(cluster)).toEqual({ timeout: '30' });
});

test.each([
  ['no memory is added', 37, SMALL],
  ['the shard has room', 1, LARGER],
])('the policy applies at once if %s', (_, dataMib, memory) => {
  expect(storedParameters(filled(dataMib).write({ ...memory, ...EVICTS }))).toEqual(
    EVICTS.parameters,
  );
});
