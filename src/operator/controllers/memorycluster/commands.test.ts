/** Tests that a command annotation runs once for each token. */
import { expect, test } from 'vitest';
import { invariant } from '#base/invariant.ts';
import { IMPLEMENTED_COMMANDS, newCommands, withCommands } from '#control/shards/commands.ts';
import type { Observed } from './observed.ts';
import { plan } from './plan.ts';
import { created, NOW, plannedChanges, serving } from './testing/observations.ts';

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

const ARGUMENTS = {
  failover: '0001',
  rebuild: 'shop-0001-002',
  'unsafe-recover': '0001/shop-0001-001:1',
};

test.each(IMPLEMENTED_COMMANDS)('%s does not run again after the status is lost', (name) => {
  const annotated = (token: number) => {
    const argument = Object.entries(ARGUMENTS).find(([one]) => one === name)?.[1] ?? '';
    return serving({ annotations: { [`holdfast.dev/${name}`]: `${argument}@${token}` } });
  };
  const [restored, control] = [annotated(1), serving()].map((observed) => {
    const operator = { ...observed.operator, image: 'holdfast:2' };
    const first = plan({ ...observed, operator, previous: undefined }, NOW);
    const second = plan({ ...observed, operator, previous: first.status }, NOW);
    const { commands, ...status } = second.status;
    return { commands, status, changes: [first, second].map(plannedChanges) };
  });
  expect(restored.commands).toEqual([
    { name, token: '1', time: NOW, result: expect.stringMatching(/^Refused: .* older than/) },
  ]);
  expect({ ...restored, commands: [] }).toEqual(control);
  const previous = { ...restored.status, commands: restored.commands };
  expect(newCommands({ ...annotated(2), previous })).toMatchObject([{ name, token: '2' }]);
});

test('an old command does not run after the spec of a restored object is corrected', () => {
  const annotations = { 'holdfast.dev/restart': '@1' };
  const unreadable = created({ annotations, spec: { numShards: 'many' } });
  expect(unreadable.cluster.ok).toBe(false);
  const previous = plan(unreadable, NOW).status;
  expect(newCommands({ ...serving({ annotations }), previous })).toEqual([]);
});
