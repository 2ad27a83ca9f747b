/** Tests when the stream of a change capture starts, continues and ends. */
import { expect, test } from 'vitest';
import type { Operation } from '#node/shard/following/requests.ts';
import type { SimShard } from '../parts/shard.ts';
import { captureOf } from './events.ts';
import { Scene, STREAM } from './scene.ts';

/** Key `a` is on the second shard, and `b` on the first, which has the stream. */
function started(fields = {}) {
  const scene = new Scene(2).declare([fields]);
  expect(scene.lines()).toEqual(['start created']);
  return scene;
}

function request(scene: Scene, operation: Operation<void>): void {
  for (const shard of scene.shards)
    shard.ask(shard.ready(), (member) => member.followingRequests.run(operation, () => {}));
  scene.pass(1500);
}

function moveToCluster(scene: Scene, clusterId: string): void {
  for (const shard of scene.shards) Object.assign(shard.options, { clusterId });
  scene.restart();
}

function migrate(scene: Scene, from: SimShard, to: SimShard, slots: [number, number]): void {
  from.primary?.member?.slotMigration.migrations.setGoal([{ shard: to.name, slots: [slots] }]);
  scene.pass(3000);
}

test('a stream starts with its groups when every shard has the definition', () => {
  const scene = new Scene(2);
  const [owner, other] = scene.shards;
  scene.declare([{ groups: ['g'] }], {}, [owner]).run('SET b early');
  expect(scene.status().streams).toMatchObject([{ state: 'starting' }]);
  expect(scene.run(`EXISTS ${STREAM}`)).toBe(0);
  migrate(scene, owner, other, [0, 10]);
  expect(scene.status().slots).toEqual([[0, 8191]]);
  scene.declare([{ groups: ['g'] }], {}, [other]).pass(1500);
  expect(scene.lines()).toEqual(['start created', 'set b early']);
  expect(scene.status()).toMatchObject({ slots: [[11, 8191]], streams: [{ slowestGroup: 'g' }] });
});

test('IDs and groups survive restarts, a migration of the stream and changes that keep the filter', () => {
  const scene = started({ groups: ['g'] });
  scene.run('SET a 1', `XREADGROUP GROUP g one COUNT 1 STREAMS ${STREAM} >`);
  scene.pass(100).restart().run('SET a 2');
  migrate(scene, scene.shards[0], scene.shards[1], [0, 8191]);
  scene.declare([{ groups: ['g', 'h'], maxBytes: 8 << 20, whenFull: 'Refuse' }]).run('SET a 3');
  expect(scene.events().map(({ id, value }) => `${id.split('-')[1]} ${value}`)).toEqual([
    '1 1',
    '2 2',
    '3 3',
  ]);
  expect(scene.run(`XPENDING ${STREAM} g`)).toMatchObject({ 0: 1 });
  expect(scene.run(`XINFO GROUPS ${STREAM}`)).toHaveLength(2);
});

test('a changed filter begins an epoch', () => {
  const scene = started({ prefixes: ['a'] });
  scene.declare([{ prefixes: ['b'] }]).run('SET a 1', 'SET b 1');
  expect(scene.lines()).toEqual(['start definition', 'set b 1']);
});

test("an epoch begins if another shard lacked the definition while the stream's shard had it", () => {
  const scene = started();
  const [, other] = scene.shards;
  scene.declare([], {}, [other]).run('SET a missed');
  scene.declare([{}]).run('SET a 2');
  expect(scene.lines()).toEqual(['start definition', 'set a 2']);
});

test.each([0, 1])('an epoch begins after shard %i is recovered from quorum loss', async (at) => {
  const scene = started();
  const shard = scene.shards[at];
  const survivor = shard.ready();
  for (const node of shard.members) if (node !== survivor) shard.crash(node);
  scene.pass(2000);
  void shard.ask(survivor, ({ generations, raft, ownership }) => {
    const { lastIndex } = raft;
    const log = { lastIndex, lastTerm: raft.termAt(lastIndex) };
    return generations.begin({ ...log, orderedMs: Date.UTC(2026, 11, 20), slots: ownership.spans });
  });
  scene.pass(3000);
  await Promise.resolve();
  scene.run('SET a 1');
  expect(scene.lines()).toEqual(['start recovery', 'set a 1']);
});

test('an epoch begins after a restore', () => {
  const scene = started();
  moveToCluster(scene, 'restored');
  scene.run('SET a 1');
  expect(scene.lines()).toEqual(['start restore', 'set a 1']);
});

test('a restore is reported even if the definition arrives later', () => {
  const scene = started();
  moveToCluster(scene.declare([]), 'restored');
  expect(scene.declare([{}]).lines().at(-1)).toBe('start restore');
});

test.each([
  ['a planned switchover continues the epoch', 'token', []],
  ['a forced promotion begins an epoch', '', ['start forced-promotion']],
])('%s', (_, token, lines) => {
  const scene = started();
  scene.run('SET a 1');
  scene.events();
  request(scene, (shard) => shard.demote({ epoch: 1, positions: {} }));
  moveToCluster(scene, 'standby');
  expect(scene.status().state).toBe('following');
  request(scene, (shard) => shard.promote({ epoch: 1, token }));
  scene.run('SET a 2');
  expect(scene.lines()).toEqual([...lines, 'set a 2']);
});

test.each([
  ['before', 'promotion'],
  ['after', 'created'],
])('a capture that is declared %s a promotion starts with the reason %s', (when, reason) => {
  const scene = new Scene(2);
  request(scene, (shard) => shard.demote({ epoch: 1, positions: {} }));
  if (when === 'before') scene.declare([{}]);
  expect(scene.run(`EXISTS ${STREAM}`)).toBe(0);
  request(scene, (shard) => shard.promote({ epoch: 1, token: '' }));
  expect(scene.declare([{}]).lines()).toEqual([`start ${reason}`]);
});

test.each([0, 1, 100])(
  'a standby with %i events predicts the reservation of its promotion',
  (count) => {
    const scene = started();
    for (let at = 0; at < count; at++) scene.run(`SET k${at} ${'v'.repeat(500)}`);
    // The prediction covers the streams, so the events must have left their outboxes.
    scene.pass(1000);
    const reserved = () =>
      scene.pass(1000).shards.map((shard) => shard.ready().member?.captures.reservedBytes ?? 0);
    request(scene, (shard) => shard.demote({ epoch: 1, positions: {} }));
    moveToCluster(scene, 'standby');
    const predicted = reserved();
    expect(Math.min(...predicted)).toBeGreaterThan(0);
    request(scene, (shard) => shard.promote({ epoch: 1, token: 'token' }));
    expect(reserved()).toEqual(predicted);
  },
);

test('a removed capture ends with a gap, and leaves no key once its stream is deleted', () => {
  const scene = started();
  const [owner, other] = scene.shards;
  for (const node of owner.members) owner.crash(node);
  scene.run('SET a 1', 'DEL a');
  scene.declare([], {}, [other]).restart([owner]).declare([]).restart();
  expect(scene.lines()).toEqual(['gap removed']);
  expect(scene.run(`XADD ${STREAM} * a 1`)).toMatch(/belongs to change capture/);
  expect(scene.run(`DEL ${STREAM}`)).toBe(1);
  scene.pass(100);
  expect(scene.shards.map(({ primary }) => primary?.member?.keyspace.size)).toEqual([0, 0]);
  expect(scene.run(`SET ${STREAM} ordinary`)).toBe('OK');
});

test('a capture that is declared again continues its stream with a new epoch', () => {
  const scene = started();
  expect(scene.declare([]).declare([captureOf()]).lines()).toEqual([
    'gap removed',
    'start created',
  ]);
});

test.each([`SET ${STREAM} mine`, `XADD ${STREAM} * a 1`, 'RPUSH __changes__:c:outbox:{OOOO} mine'])(
  'a key from `%s` prevents the capture until it is renamed or deleted',
  (command) => {
    const scene = new Scene(1, { clusterMode: false });
    const key = command.split(' ')[1];
    scene.run(command);
    expect(scene.declare([{}]).status()).toMatchObject({
      state: 'nameCollision',
      collidingKey: key,
    });
    expect(scene.run(`RENAME ${key} mine`)).toBe('OK');
    expect(scene.lines()).toEqual(['start created']);
  },
);

test('the empty stream of a consumer that started first is no collision', () => {
  const scene = new Scene(1);
  scene.run(`XGROUP CREATE ${STREAM} early $ MKSTREAM`);
  expect(scene.declare([{}]).status().streams).toMatchObject([{ slowestGroup: 'early' }]);
});
