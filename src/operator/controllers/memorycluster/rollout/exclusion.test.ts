/** Tests that restarts of healthy members and slot migrations never overlap, and that neither waits forever. */
import { expect, test } from 'vitest';
import type { MigrationStatus } from '#protocol/admin/wire.ts';
import type { Plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  NOW,
  running,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  LOG,
  SimulatedCluster,
  PRIMARY,
  REPLICA,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';

const IDLE: MigrationStatus = { slotsToGo: 0, moving: null, importing: 0, lastFailure: null };
const SLICE = { slots: [0, 9], to: '0002', keys: 1, bytes: 1, state: 'copying' } as const;
const IMAGE = { image: 'holdfast:2' };
/** `NOW` is 00:00 on a Thursday. */
const [OPEN, CLOSED] = ['thu:00:00-thu:01:00', 'sun:05:00-sun:06:00'];

function withMigrationSupport(spec: object): SimulatedCluster {
  const simulation = new SimulatedCluster(spec);
  for (const name of simulation.observed.members.keys())
    simulation.setStatus(name, { moves: IDLE });
  return simulation;
}

/** Returns two shards, of which the first has too many slots and is migrating some. */
function moving(spec: object = {}): SimulatedCluster {
  return withMigrationSupport({ numShards: 2, ...spec })
    .setStatus(PRIMARY, { slots: ['0-15999'], moves: { ...IDLE, slotsToGo: 99, moving: SLICE } })
    .setStatus('shop-0002-001', { slots: ['16000-16383'] });
}

/** Returns the migration instructions that are sent to the primaries. */
function instructions({ actions }: Plan): readonly string[] {
  const goals = actions.filter((action) => action.type === 'put-moves');
  return goals.map(({ to }) => (to.length === 0 ? 'stop' : 'move'));
}

test.for([
  ['a new template', IMAGE, {}],
  ['a requested restart', {}, { restart: `${LOG}@1` }],
  ['a new volume', {}, { rebuild: `${LOG}@1` }],
] as const)('%s stops slot migration and waits for the last slice', ([, spec, commands]) => {
  const simulation = moving().write(spec, commands);
  const restarts = () => simulation.disruptions.filter((deed) => deed.startsWith('restart'));
  const { pendingUpdates, conditions } = simulation.settle();
  expect(instructions(simulation.reconcile())).toEqual(['stop']);
  expect(pendingUpdates).toMatchObject({ waitingFor: 'MovingSlots', resharding: {} });
  const reconciling = conditions.find(({ type }) => type === 'Reconciling');
  expect(reconciling?.message).toMatch(/; slot migration is paused until the restarts finish$/);
  simulation.setStatus(PRIMARY, { moves: { ...IDLE, moving: SLICE } }).reconcile();
  expect(restarts()).toEqual([]);
  expect(instructions(simulation.setStatus(PRIMARY, { moves: IDLE }).reconcile())).toEqual([]);
  expect(restarts()).toEqual([`restart-pod ${LOG}-0`]);
});

test.for([0, 1, 2, 3])(
  'slot migration resumes when the last member is back (crash in reconcile %i)',
  (crash) => {
    const simulation = moving().write({}, { restart: `${LOG},${REPLICA}@1` });
    simulation.settle();
    simulation.setStatus(PRIMARY, { moves: IDLE });
    for (const name of [LOG, REPLICA]) simulation.setPod(name, { readySince: NOW });
    const sent = [0, 1, 2, 3, 4].map((at) => instructions(simulation.reconcile(at === crash)));
    expect(sent).toEqual([[], [], [], [], ['move']]);
    expect(simulation.disruptions).toEqual([`restart-pod ${LOG}-0`, `restart-pod ${REPLICA}-0`]);
  },
);

test('an operator without the previous status restarts no member while slots migrate', () => {
  const simulation = moving().write(IMAGE);
  simulation.observed = { ...simulation.observed, previous: undefined };
  expect(instructions(simulation.reconcile())).toEqual(['stop']);
  expect(simulation.disruptions).toEqual([]);
});

test('an unhealthy member is repaired while slots migrate', () => {
  const simulation = moving().write(IMAGE).setPod(REPLICA, { ready: false });
  simulation.reconcile();
  expect(simulation.disruptions).toEqual([`restart-pod ${REPLICA}-0 force`]);
});

test('restarts that wait for the maintenance window do not pause slot migration', () => {
  const result = moving({ maintenanceWindow: CLOSED }).write(IMAGE).reconcile();
  expect(result.status.pendingUpdates?.waitingFor).toBe('MaintenanceWindow');
  expect(instructions(result)).toEqual(['move']);
});

test.for([
  ['cannot be scheduled', { readySince: NOW, unschedulable: 'Insufficient memory' }],
  ['stays unready', { readySince: '2025-12-31T23:55:00Z' }],
] as const)('restarts do not pause slot migration if a member %s', ([, pod]) => {
  const simulation = moving().write(IMAGE).setStatus(PRIMARY, { moves: IDLE });
  simulation.reconcile();
  const result = simulation.setPod(LOG, { ready: false, ...pod }).reconcile();
  expect(result.status.pendingUpdates?.waitingFor).toBe('MembersHealthy');
  expect(instructions(result)).toEqual(['move']);
});

test('a migration that fails for lack of memory yields to the restarts that add memory', () => {
  const failing = { ...IDLE, lastFailure: { reason: 'no room', agoMs: 1 } };
  const simulation = moving().write({ resources: { limits: { memory: '8Gi' } } });
  simulation.setStatus(PRIMARY, { moves: { ...failing, slotsToGo: 99 } });
  // The migration continues until the larger pods are known to fit.
  expect(instructions(simulation.reconcile())).toEqual(['move']);
  expect(instructions(simulation.reconcile())).toEqual(['stop']);
  simulation.setStatus(PRIMARY, { moves: failing }).reconcile();
  expect(simulation.disruptions).toEqual([`restart-pod ${REPLICA}-0`]);
});

test.for([
  ['a new template', IMAGE, {}],
  ['a new template in its window', { ...IMAGE, maintenanceWindow: OPEN }, {}],
  ['a new volume', {}, { rebuild: `${PRIMARY}@1` }],
] as const)('a new shard that cannot be scheduled does not block %s', ([, spec, commands]) => {
  const simulation = withMigrationSupport({}).write({ numShards: 2 });
  simulation.reconcile();
  const made = running({ spec: { numShards: 2 } });
  const added = [...made.members.keys()].filter((name) => name.includes('-0002-'));
  for (const name of added) {
    simulation.observed = withMember(simulation.observed, changed(made, name, { moves: IDLE }));
    simulation.setPod(name, { readySince: '', unschedulable: 'Insufficient memory' });
  }
  simulation.write({ numShards: 2, ...spec }, commands).settle();
  expect(simulation.disruptions.at(-1)).toBe(`restart-pod ${PRIMARY}-0`);
});
