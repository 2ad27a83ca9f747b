import { expect, test } from 'vitest';
import { CLUSTER_CONDITIONS, type ConditionInfo } from '#api/conditions/conditions.ts';
import { PROBLEMS, WAIT_REASONS } from './cluster.ts';

test('WAIT_REASONS lists exactly the reasons of problem conditions whose remedy is to wait', () => {
  const table: Readonly<Record<string, ConditionInfo>> = CLUSTER_CONDITIONS;
  const reasons = PROBLEMS.flatMap((type) => Object.entries(table[type].reasons));
  const advisesWaiting = reasons.filter(
    ([, info]) => typeof info === 'object' && info[1].startsWith('Wait'),
  );
  expect(reasons.filter(([reason]) => WAIT_REASONS.has(reason))).toEqual(advisesWaiting);
  expect(new Set(advisesWaiting.map(([reason]) => reason))).toEqual(WAIT_REASONS);
});
