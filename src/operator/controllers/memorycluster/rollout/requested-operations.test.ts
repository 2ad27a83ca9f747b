/**
 * Tests requested restarts and rebuilds: each member once and one at a time, across operator crashes, without losing a
 * majority.
 */
import { expect, test } from 'vitest';
import { commandEvents } from '#control/shards/commands.ts';
import { reasonOf } from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  LOG,
  SimulatedCluster,
  PRIMARY,
  REPLICA,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';

const CRASHES = [-1, 0, 1, 2, 3, 4, 5, 6, 7, 8];
const UNHEALTHY = { ready: false };

test.each(CRASHES)(
  'restart restarts each member once, the primary last (crash in reconcile %i)',
  (at) => {
    const simulation = new SimulatedCluster().write({}, { restart: '@1' });
    const status = simulation.settle(at);
    expect(simulation.disruptions).toEqual([
      `restart-pod ${LOG}-0`,
      `restart-pod ${REPLICA}-0`,
      `switchover ${PRIMARY}`,
      `restart-pod ${PRIMARY}-0`,
    ]);
    expect(status.commands).toMatchObject([{ name: 'restart', token: '1', result: 'Done' }]);
    expect(status.runningCommands).toBeUndefined();
    expect(reasonOf(status, 'Reconciling')).toBe('');
  },
);

test.each(CRASHES)(
  'rebuild switches over first and deletes the old claim last (crash in reconcile %i)',
  (at) => {
    const simulation = new SimulatedCluster({ storage: { reclaimPolicy: 'Delete' } });
    const status = simulation.write({}, { rebuild: `${PRIMARY}@1` }).settle(at);
    expect(simulation.disruptions).toEqual([
      `mark-retired ${PRIMARY}-1`,
      `switchover ${PRIMARY}`,
      `restart-pod ${PRIMARY}-0`,
      `remove-object ${PRIMARY}-1`,
    ]);
    expect(status.commands).toMatchObject([{ name: 'rebuild', result: 'Done' }]);
  },
);

test('a rebuild continues, and the old claim is kept, until the member on the new disk is a voter', () => {
  const simulation = new SimulatedCluster({ storage: { reclaimPolicy: 'Delete' } }).write(
    {},
    { rebuild: `${LOG}@1` },
  );
  for (let at = 0; at < 3; at++) simulation.reconcile();
  const status = simulation.setStatus(LOG, { memberId: 'new' }).settle();
  expect(simulation.disruptions).toEqual([`mark-retired ${LOG}-1`, `restart-pod ${LOG}-0`]);
  expect(reasonOf(status, 'Reconciling')).toBe('Rebuilding');
});

test('a request can name members and shards, and is written to the status before any action', () => {
  const simulation = new SimulatedCluster({ numShards: 2 }).write(
    {},
    { restart: `0002, ${LOG}@1` },
  );
  const { runningCommands = [] } = simulation.reconcile().status;
  expect(runningCommands[0].members.map(({ name }) => name)).toEqual([
    LOG,
    'shop-0002-001',
    'shop-0002-002',
    'shop-0002-l01',
  ]);
  expect(simulation.disruptions).toEqual([]);
});

test.each([
  ['restart', 'x@1', [], 'no member or shard "x"'],
  ['restart', ',@1', [], 'no member or shard ""'],
  ['restart', REPLICA, [], '<argument>@<token>'],
  ['rebuild', `${REPLICA}@`, [], '<argument>@<token>'],
  ['rebuild', '@1', [], 'one member'],
  ['rebuild', '0001@1', [], 'one member'],
  ['rebuild', `${REPLICA},${LOG}@1`, [], 'one member'],
  ['restart', `${REPLICA}@1`, [LOG], `cannot safely stop ${REPLICA} now; not healthy: ${LOG}`],
  ['restart', '@1', [LOG, REPLICA], 'cannot safely stop'],
  ['rebuild', `${REPLICA}@1`, [LOG], 'cannot safely stop'],
  ['rebuild', `${REPLICA}@1`, [LOG, REPLICA], 'cannot safely stop'],
  ['failover', '0002@1', [], 'no shard or data member'],
  ['failover', `${LOG}@1`, [], 'no shard or data member'],
])('%s=%s with %j unhealthy is refused permanently', (name, value, unhealthy, expected) => {
  const simulation = new SimulatedCluster().write({}, { [name]: value });
  for (const member of unhealthy) simulation.setPod(member, UNHEALTHY);
  simulation.reconcile();
  for (const member of unhealthy) simulation.setPod(member, { ready: true });
  const { commands } = simulation.settle();
  expect(commandEvents([], commands)).toMatchObject([
    { type: 'Warning', reason: 'CommandRefused' },
  ]);
  expect(commands[0].result).toContain(expected);
  expect(simulation.disruptions).toEqual([]);
});

test.each(['restart', 'rebuild'])(
  '%s of an unhealthy member proceeds if the others are healthy',
  (name) => {
    const simulation = new SimulatedCluster()
      .write({}, { [name]: `${REPLICA}@1` })
      .setPod(REPLICA, UNHEALTHY);
    expect(simulation.settle().commands).toMatchObject([{ result: 'Done' }]);
    expect(simulation.disruptions.at(-1)).toBe(`restart-pod ${REPLICA}-0 force`);
  },
);

test.each([
  ['restart', 1],
  ['rebuild', 1],
  ['rebuild', 2],
])('a %s waits if the majority is lost after %i reconciles', (name, count) => {
  const simulation = new SimulatedCluster().write({}, { [name]: `${REPLICA}@1` });
  for (let at = 0; at < count; at++) simulation.reconcile();
  const before = [...simulation.disruptions];
  simulation.setPod(REPLICA, UNHEALTHY).setPod(LOG, UNHEALTHY).settle();
  expect(simulation.disruptions).toEqual(before);
  expect(simulation.setPod(LOG, { ready: true }).settle().commands).toMatchObject([
    { result: 'Done' },
  ]);
});

test('a simultaneous restart and rebuild never stop two members at once', () => {
  const simulation = new SimulatedCluster().write({}, { restart: '@1', rebuild: `${REPLICA}@1` });
  for (let at = 0; at < 16; at++) {
    simulation.reconcile();
    const away = [...simulation.observed.members.values()].filter(({ pod }) => pod?.ready !== true);
    expect(away.length).toBeLessThan(2);
  }
  expect(simulation.settle().commands).toMatchObject([{ result: 'Done' }, { result: 'Done' }]);
});

test('a request is on hold while the cluster is paused, and ends when its annotation is removed', () => {
  const simulation = new SimulatedCluster().write({}, { restart: '@1' });
  simulation.reconcile();
  simulation.reconcile();
  expect(
    simulation.write({ paused: true }, { restart: '@1' }).settle().runningCommands,
  ).toHaveLength(1);
  expect(simulation.write({}).settle().commands[0].result).toMatch(/^Withdrawn/);
  expect(simulation.disruptions).toEqual([`restart-pod ${LOG}-0`]);
});

test('a token that is too long for the status also runs only once', () => {
  const simulation = new SimulatedCluster();
  for (const end of 'ab')
    simulation.write({}, { restart: `${LOG}@${'x'.repeat(63)}${end}` }).settle();
  expect(simulation.settle().commands.map(({ token }) => token.length)).toEqual([63, 63]);
  expect(simulation.disruptions).toHaveLength(2);
});

test('a failover of a shard without a replica is refused', () => {
  const simulation = new SimulatedCluster({ numReplicasPerShard: 0 }).write(
    {},
    { failover: '0001@1' },
  );
  expect(simulation.settle().commands).toMatchObject([
    { result: 'Refused: shard 0001 has no replica' },
  ]);
});
