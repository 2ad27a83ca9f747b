/** Tests slot migration between simulated shards while clients write, with faults at any stage. */
import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { slotOfKey } from '#base/slot.ts';
import type { Reply } from './clients/client.ts';
import { counter, MigrationClients } from './clients/migration-clients.ts';
import { MigrationTriggers } from './migration/moments.ts';
import { ClusterClient } from './migration/movers.ts';
import { migrateThroughFaults } from './migration/run.ts';
import { notifyDeposedPrimary } from './migration/scenarios.ts';
import { SimCluster } from './parts/cluster.ts';

const HALVES = [[[0, 8191]], [[8192, 16383]]] as const;

function slotOf(key: string): number {
  const bytes = utf8(key);
  return slotOfKey(bytes, 0, bytes.length);
}

test('a slot range migrates with its keys, and clients are redirected', () => {
  const cluster = new SimCluster(HALVES, { seed: 1 });
  cluster.ready();
  const [source, target] = cluster.shards;
  const client = new ClusterClient(cluster);
  for (let i = 0; i < 300; i++) expect(client.ask('SET', `k${i}`, String(i))).toBe('OK');
  expect(client.ask('RPUSH', 'list', 'a', 'b')).toBe(2);
  source.primary?.member?.slotMigration.migrations.setGoal([
    { shard: target.name, slots: [[0, 4095]] },
  ]);
  cluster.pass(3000);
  expect(source.primary?.member?.ownership.spans).toEqual([[4096, 8191]]);
  expect(target.primary?.member?.ownership.spans).toEqual([
    [0, 4095],
    [8192, 16383],
  ]);
  for (let i = 0; i < 300; i++) expect(client.ask('GET', `k${i}`)).toBe(String(i));
  const moved = Array.from({ length: 300 }, (_, i) => `k${i}`).filter((key) => slotOf(key) < 4096);
  expect(moved.length).toBeGreaterThan(10);
  expect(cluster.shards.flatMap((shard) => shard.divergence())).toEqual([]);
});

test('a FLUSHALL on the target is logged in execution order, whenever the slots arrive', () => {
  for (let delayMs = 0; delayMs < 40; delayMs += 2) {
    const cluster = new SimCluster(HALVES, { seed: 1, durability: 'async' });
    cluster.ready();
    const [source, target] = cluster.shards;
    const client = new ClusterClient(cluster);
    for (let i = 0; i < 40; i++) client.ask('SET', `k${i}`, String(i));
    source.primary?.member?.slotMigration.migrations.setGoal([
      { shard: target.name, slots: [[0, 4095]] },
    ]);
    cluster.pass(delayMs);
    const node = target.primary;
    invariant(node !== undefined, 'the target has a primary');
    const connection = target.connect(node);
    const replies: Reply[] = [];
    connection.onReply = (reply) => replies.push(reply);
    connection.command('FLUSHALL');
    cluster.pass(1000);
    expect(replies, `it does not wait for ever, ${delayMs} ms after the goal`).toEqual(['OK']);
    expect(node.member?.ownership.owns(0)).toBe(true);
    const differences = cluster.shards.flatMap((shard) => shard.divergence());
    expect(differences, `${delayMs} ms after the goal`).toEqual([]);
  }
});

test('a target discards staged keys if the source is down for long, and resumes snapshots', () => {
  const cluster = new SimCluster(HALVES, { seed: 1 });
  cluster.ready();
  const [source, target] = cluster.shards;
  const client = new ClusterClient(cluster);
  const keys = Array.from({ length: 30 }, (_, i) => `{k}${i}`);
  expect(slotOf(keys[0])).toBeLessThan(8192);
  for (const key of keys) client.ask('SET', key, 'x'.repeat(100_000));
  const goal = [{ shard: target.name, slots: [[0, 8191]] as const }];
  source.primary?.member?.slotMigration.migrations.setGoal(goal);
  const coming = () => [...(target.primary?.member?.slotMigration.ledger.coming.values() ?? [])];
  const isUnderWay = (): boolean => coming().some(({ pieces }) => pieces > 0);
  expect(cluster.world.runUntilDone(isUnderWay, 5000)).toBe(true);
  for (const node of source.members) source.crash(node, true);
  cluster.pass(25_000);
  expect(coming()).toMatchObject([{ preparedMs: 0 }]);
  expect(target.primary?.member?.slotMigration.migrations.holdsCheckpoint).toBe(true);
  cluster.pass(10_000);
  expect(coming()).toEqual([]);
  expect(target.primary?.member?.slotMigration.migrations.holdsCheckpoint).toBe(false);
  expect(target.primary?.member?.keyspace.staged.size).toBe(0);

  for (const node of source.members) source.start(node);
  cluster.pass(3000);
  source.primary?.member?.slotMigration.migrations.setGoal(goal);
  const isDone = (): boolean => target.primary?.member?.ownership.isWhole === true;
  expect(cluster.world.runUntilDone(isDone, 20_000)).toBe(true);
  for (const key of keys) expect(client.ask('STRLEN', key)).toBe(100_000);
});

/**
 * Prepares the migration of a 4 MB string. `migrate` returns the types of the digest and prepare frames, with `!` if
 * writes were held at the time.
 */
function largeMigration() {
  const cluster = new SimCluster(HALVES, { seed: 1 });
  cluster.ready();
  const [source, target] = cluster.shards;
  const client = new ClusterClient(cluster);
  client.ask('SETRANGE', 'k', '4000000', 'x');
  const migrations = source.primary?.member?.slotMigration.migrations;
  invariant(migrations !== undefined, 'the source has a primary');
  const slot = slotOf('k');
  const frames: string[] = [];
  const moments = new MigrationTriggers(cluster);
  moments.onFrame = ({ type }) => {
    if (/^(digested|prepare|refused)$/.test(type))
      frames.push(migrations.parks(slot, true) ? `${type}!` : type);
  };
  const migrate = (): string[] => {
    migrations.setGoal([{ shard: target.name, slots: [[slot, slot]] }]);
    const isDone = (): boolean =>
      target.primary?.member?.ownership.owns(slot) === true ||
      migrations.status(0).lastFailure !== null;
    expect(cluster.world.runUntilDone(isDone, 30_000)).toBe(true);
    expect(migrations.status(0).lastFailure).toBeNull();
    return frames;
  };
  return { moments, client, migrate };
}

test('a large value is digested at both ends before writes are held back', () => {
  const { client, moments, migrate } = largeMigration();
  moments.arm('digest', () => client.send(['INCR', '{k}beside'], () => {}));
  expect(migrate()).toEqual(['digested', 'prepare!']);
});

test('a large value that changes after it was digested is digested again, also incrementally', () => {
  const { client, moments, migrate } = largeMigration();
  moments.arm('digest', () => client.send(['SETRANGE', 'k', '0', 'y'], () => {}));
  expect(migrate()).toContain('digested!');
  expect(client.ask('GETRANGE', 'k', '0', '0')).toBe('y');
});

test('a large value migrates intact if its pieces are retransmitted', () => {
  const { moments, migrate } = largeMigration();
  moments.arm('piece', () => moments.lose('piece'));
  for (let lost = 0; lost < 2; lost++) moments.arm('piece', () => {});
  moments.arm('piece', () => moments.disarm());
  expect(migrate()).toContain('prepare!');
});

test('a large value migrates to a shard whose version does not digest in advance', () => {
  const { moments, migrate } = largeMigration();
  moments.lose('digest');
  expect(migrate()).toEqual(['prepare!']);
});

test('the target takes a snapshot after the last slice instead of between slices', () => {
  const limits = { snapshotLogBytes: 1 << 20, snapshotLogPercent: 50 };
  const cluster = new SimCluster(HALVES, { seed: 1, limits });
  cluster.ready();
  const [source, target] = cluster.shards.map(({ primary }) => primary?.member);
  invariant(!!source && !!target, 'both shards have a primary');
  const client = new ClusterClient(cluster);
  const keys = Array.from({ length: 80 }, (_, i) => `k${i}`).filter((key) => slotOf(key) < 8192);
  for (const key of keys) client.ask('SETRANGE', key, '60000', 'x');
  source.slotMigration.migrations.setGoal([{ shard: cluster.shards[1].name, slots: [[0, 8191]] }]);
  expect(cluster.world.runUntilDone(() => target.ownership.isWhole, 20_000)).toBe(true);
  expect(target.snapshots.newest).toBeNull();
  expect(cluster.world.runUntilDone(() => target.snapshots.newest !== null, 5000)).toBe(true);
});

test('slots migrate back and forth while clients increment counters, and no increment is lost', () => {
  const cluster = new SimCluster(HALVES, { seed: 2 });
  cluster.ready();
  const crew = new MigrationClients(cluster);
  for (let i = 0; i < 20; i++) counter(crew, `counter${i}`);
  const [one, two] = cluster.shards;
  for (let round = 0; round < 4; round++) {
    const [from, to] = round % 2 === 0 ? [one, two] : [two, one];
    from.primary?.member?.slotMigration.migrations.setGoal([
      { shard: to.name, slots: [[0, 16383]] },
    ]);
    const isDone = (): boolean => from.primary?.member?.ownership.spans.length === 0;
    expect(cluster.world.runUntilDone(isDone, 5000)).toBe(true);
  }
  crew.end();
  expect(crew.acknowledged).toBeGreaterThan(500);
});

test('a deposed primary does not confirm the end of a migration that it never saw', () => {
  const cluster = new SimCluster(HALVES, { seed: 1 });
  cluster.ready();
  notifyDeposedPrimary(cluster, new MigrationTriggers(cluster));
  cluster.pass(1000);
  const spans = cluster.shards.map(({ primary }) => primary?.member?.ownership.spans);
  expect(spans).toEqual([
    [[100, 8191]],
    [
      [0, 99],
      [8192, 16383],
    ],
  ]);
});

test.each([
  [3, 'a FLUSHALL waits for incoming slots, and runs after they arrive'],
  [5, 'a key that expires during migration does not reappear on a target with a late clock'],
  [14, 'slots migrate back and forth'],
  [186, 'a member that has just started does not redirect clients back to the source'],
  [302, 'lost key data is sent again, even while clients keep writing'],
  [2046, 'an exported key is in no later snapshot, even if it expires meanwhile'],
])('migration under random faults, seed %i: %s', (seed) => {
  expect(migrateThroughFaults(seed)).toEqual([]);
});
