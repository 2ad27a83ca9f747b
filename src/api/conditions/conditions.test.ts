import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ACL_CONDITIONS, USER_CONDITIONS } from './access.ts';
import { CLUSTER_CONDITIONS, mergeConditions, ONLY_WHILE_TRUE } from './conditions.ts';
import { SNAPSHOT_CONDITIONS } from './snapshot.ts';

const ready = {
  type: 'Ready',
  status: 'True',
  reason: 'AllSlotsServed',
  message: 'all slots are served',
} as const;

test('lastTransitionTime changes only when the status changes', () => {
  const first = mergeConditions<typeof CLUSTER_CONDITIONS>([], [ready], 1, '2026-01-01T00:00:00Z');
  const reason = 'ShardUnavailable';
  const same = mergeConditions<typeof CLUSTER_CONDITIONS>(
    first,
    [{ ...ready, message: 'other words' }],
    2,
    '2026-01-02T00:00:00Z',
  );
  expect(same[0]).toMatchObject({
    message: 'other words',
    observedGeneration: 2,
    lastTransitionTime: '2026-01-01T00:00:00Z',
  });
  const changed = mergeConditions<typeof CLUSTER_CONDITIONS>(
    same,
    [{ ...ready, status: 'False', reason }],
    2,
    '2026-01-03T00:00:00Z',
  );
  expect(changed[0]).toMatchObject({ reason, lastTransitionTime: '2026-01-03T00:00:00Z' });
});

test('a message is truncated to 1000 characters without splitting a surrogate pair', () => {
  const message = `${'x'.repeat(998)}🙂🙂`;
  const [condition] = mergeConditions<typeof CLUSTER_CONDITIONS>(
    [],
    [{ ...ready, message }],
    1,
    '',
  );
  expect(condition.message).toHaveLength(1000);
  expect(condition.message.isWellFormed()).toBe(true);
});

test('every type and reason is CamelCase and is set somewhere in the code', () => {
  const root = join(import.meta.dirname, '../..');
  const sources = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((file) => /^(?:api|control|kube|local|operator)\b.*\.ts$/.test(file))
    .filter((file) => !/\.test\.ts$|testing|^api.conditions.(?:conditions|page)/.test(file))
    .map((file) => readFileSync(join(root, file), 'utf8'))
    .join('');
  const tables = [CLUSTER_CONDITIONS, USER_CONDITIONS, ACL_CONDITIONS, SNAPSHOT_CONDITIONS];
  for (const [type, { reasons }] of tables.flatMap((table) => Object.entries(table))) {
    for (const word of [type, ...Object.keys(reasons)]) {
      expect(word).toMatch(/^[A-Z][A-Za-z]+$/);
      expect(sources).toContain(`'${word}'`);
    }
  }
});

test('kstatus conditions exist only while they are true', () => {
  expect(ONLY_WHILE_TRUE).toEqual([
    'Reconciling',
    'Stalled',
    'NodesDown',
    'ClockSkewed',
    'ScalingLimited',
    'CPULimited',
    'ProtectionIncomplete',
  ]);
});
