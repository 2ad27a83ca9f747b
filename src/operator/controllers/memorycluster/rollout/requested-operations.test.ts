/**
 * Tests requested restarts and rebuilds: each member once and one at a time, across operator crashes, without losing a
 * majority.
 */
import { expect, test } from 'vitest';
import { commandEvents } from '#operator/controllers/memorycluster/commands.ts';
import {
  LOG,
  Looks,
  PRIMARY,
  REPLICA,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';
import { reasonOf } from '#operator/controllers/memorycluster/testing/observations.ts';

const CRASHES = [-1, 0, 1, 2, 3, 4, 5, 6, 7, 8];
const ILL = { ready: false };

test.each(CRASHES)(
  'restart restarts each member once, the primary last (crash in reconcile %i)',
  (at) => {
    const looks = new Looks().write({}, { restart: '@1' });
    const status = looks.settle(at);
    expect(looks.deeds).toEqual([
      `restart-pod ${LOG}-0`,
      `restart-pod ${REPLICA}-0`,
      `hand-over ${PRIMARY}`,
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
    const looks = new Looks({ storage: { reclaimPolicy: 'Delete' } });
    const status = looks.write({}, { rebuild: `${PRIMARY}@1` }).settle(at);
    expect(looks.deeds).toEqual([
      `mark-retired ${PRIMARY}-1`,
      `hand-over ${PRIMARY}`,
      `restart-pod ${PRIMARY}-0`,
      `remove-object ${PRIMARY}-1`,
    ]);
    expect(status.commands).toMatchObject([{ name: 'rebuild', result: 'Done' }]);
  },
);

test('a rebuild continues, and the old claim is kept, until the member on the new disk is a voter', () => {
  const looks = new Looks({ storage: { reclaimPolicy: 'Delete' } }).write(
    {},
    { rebuild: `${LOG}@1` },
  );
  for (let at = 0; at < 3; at++) looks.look();
  const status = looks.setStatus(LOG, { memberId: 'new' }).settle();
  expect(looks.deeds).toEqual([`mark-retired ${LOG}-1`, `restart-pod ${LOG}-0`]);
  expect(reasonOf(status, 'Reconciling')).toBe('Rebuilding');
});

test('a request can name members and shards, and is written to the status before any action', () => {
  const looks = new Looks({ numShards: 2 }).write({}, { restart: `0002, ${LOG}@1` });
  const { runningCommands = [] } = looks.look().status;
  expect(runningCommands[0].members.map(({ name }) => name)).toEqual([
    LOG,
    'shop-0002-001',
    'shop-0002-002',
    'shop-0002-l01',
  ]);
  expect(looks.deeds).toEqual([]);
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
])('%s=%s with %j unhealthy is refused permanently', (name, value, ill, words) => {
  const looks = new Looks().write({}, { [name]: value });
  for (const member of ill) looks.setPod(member, ILL);
  looks.look();
  for (const member of ill) looks.setPod(member, { ready: true });
  const { commands } = looks.settle();
  expect(commandEvents([], commands)).toMatchObject([
    { type: 'Warning', reason: 'CommandRefused' },
  ]);
  expect(commands[0].result).toContain(words);
  expect(looks.deeds).toEqual([]);
});

test.each(['restart', 'rebuild'])(
  '%s of an unhealthy member proceeds if the others are healthy',
  (name) => {
    const looks = new Looks().write({}, { [name]: `${REPLICA}@1` }).setPod(REPLICA, ILL);
    expect(looks.settle().commands).toMatchObject([{ result: 'Done' }]);
    expect(looks.deeds.at(-1)).toBe(`restart-pod ${REPLICA}-0 force`);
  },
);

test.each([
  ['restart', 1],
  ['rebuild', 1],
  ['rebuild', 2],
])('a %s waits if the majority is lost after %i reconciles', (name, count) => {
  const looks = new Looks().write({}, { [name]: `${REPLICA}@1` });
  for (let at = 0; at < count; at++) looks.look();
  const before = [...looks.deeds];
  looks.setPod(REPLICA, ILL).setPod(LOG, ILL).settle();
  expect(looks.deeds).toEqual(before);
  expect(looks.setPod(LOG, { ready: true }).settle().commands).toMatchObject([{ result: 'Done' }]);
});

test('a simultaneous restart and rebuild never stop two members at once', () => {
  const looks = new Looks().write({}, { restart: '@1', rebuild: `${REPLICA}@1` });
  for (let at = 0; at < 16; at++) {
    looks.look();
    const away = [...looks.observed.members.values()].filter(({ pod }) => pod?.ready !== true);
    expect(away.length).toBeLessThan(2);
  }
  expect(looks.settle().commands).toMatchObject([{ result: 'Done' }, { result: 'Done' }]);
});

test('a request is on hold while the cluster is paused, and ends when its annotation is removed', () => {
  const looks = new Looks().write({}, { restart: '@1' });
  looks.look();
  looks.look();
  expect(looks.write({ paused: true }, { restart: '@1' }).settle().runningCommands).toHaveLength(1);
  expect(looks.write({}).settle().commands[0].result).toMatch(/^Withdrawn/);
  expect(looks.deeds).toEqual([`restart-pod ${LOG}-0`]);
});

test('a token that is too long for the status also runs only once', () => {
  const looks = new Looks();
  for (const end of 'ab') looks.write({}, { restart: `${LOG}@${'x'.repeat(63)}${end}` }).settle();
  expect(looks.settle().commands.map(({ token }) => token.length)).toEqual([63, 63]);
  expect(looks.deeds).toHaveLength(2);
});

test('a failover of a shard without a replica is refused', () => {
  const looks = new Looks({ numReplicasPerShard: 0 }).write({}, { failover: '0001@1' });
  expect(looks.settle().commands).toMatchObject([{ result: 'Refused: shard 0001 has no replica' }]);
});
