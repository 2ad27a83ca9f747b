/** Tests that a command annotation runs once for each token. */
import { expect, test } from 'vitest';
import { invariant } from '#base/invariant.ts';
import { withCommands } from '#control/shards/commands.ts';
import type { Observed } from './observed.ts';
import { plan } from './plan.ts';
import { NOW, serving } from './testing/observations.ts';

test('a command runs once, even if the cached status does not record it yet', () => {
  const observed = serving({ annotations: { 'holdfast.dev/failover': '0001@1' } });
  const switchovers = (of: Observed) =>
    plan(of, NOW).actions.filter((one) => one.type === 'switchover');
  expect(switchovers(observed)).toHaveLength(1);
  const { previous } = observed;
  invariant(previous !== undefined, 'a serving cluster has a status');
  const run = { name: 'failover', token: '1', result: 'Done', time: NOW };
  const noted = { ...observed, previous: withCommands(previous, [run]) };
  expect(switchovers(noted)).toEqual([]);
  expect(plan(noted, NOW).status.commands).toEqual([run]);
  expect(withCommands(noted.previous, [run])).toBe(noted.previous);
  const again = serving({ annotations: { 'holdfast.dev/failover': '0001@2' } });
  expect(switchovers({ ...again, previous: noted.previous })).toHaveLength(1);
});
