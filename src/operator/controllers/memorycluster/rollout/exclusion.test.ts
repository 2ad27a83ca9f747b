/** Tests that restarts of healthy members and slot migrations never overlap, and that neither waits forever. */
import { expect, test } from 'vitest';
import type { MovesStatus } from '#admin-client/wire.ts';
import type { Plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  LOG,
  Looks,
  PRIMARY,
  REPLICA,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';
import {
  changed,
  NOW,
  running,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const STILL: MovesStatus = { slotsToGo: 0, moving: null, importing: 0, lastFailure: null };
const SLICE = { slots: [0, 9], to: '0002', keys: 1, bytes: 1, state: 'copying' } as const;
const IMAGE = { image: 'holdfast:2' };
/** `NOW` is 00:00 on a Thursday. */
const [OPEN, CLOSED] = ['thu:00:00-thu:01:00', 'sun:05:00-sun:06:00'];

function able(spec: object): Looks {
  const looks = new Looks(spec);
  for (const name of looks.observed.members.keys()) looks.setStatus(name, { moves: STILL });
  return looks;
}

/** Returns two shards, of which the first has too many slots and is migrating some. */
function moving(spec: object = {}): Looks {
  return able({ numShards: 2, ...spec })
    .setStatus(PRIMARY, { slots: ['0-15999'], moves: { ...STILL, slotsToGo: 99, moving: SLICE } })
    .setStatus('shop-0002-001', { slots: ['16000-16383'] });
}

/** Returns the migration instructions that are sent to the primaries. */
function told({ actions }: Plan): readonly string[] {
  const goals = actions.filter((action) => action.type === 'put-moves');
  return goals.map(({ to }) => (to.length === 0 ? 'stop' : 'move'));
}

test.for([
  ['a new template', IMAGE, {}],
  ['a requested restart', {}, { restart: `${LOG}@1` }],
  ['a new volume', {}, { rebuild: `${LOG}@1` }],
] as const)('%s stops slot migration and waits for the last slice', ([, spec, commands]) => {
  const looks = moving().write(spec, commands);
  const restarts = () => looks.deeds.filter((deed) => deed.startsWith('restart'));
  const { pendingUpdates, conditions } = looks.settle();
  expect(told(looks.look())).toEqual(['stop']);
  expect(pendingUpdates).toMatchObject({ waitingFor: 'MovingSlots', resharding: {} });
  const reconciling = conditions.find(({ type }) => type === 'Reconciling');
  expect(reconciling?.message).toMatch(/; slot migration is paused until the restarts finish$/);
  looks.setStatus(PRIMARY, { moves: { ...STILL, moving: SLICE } }).look();
  expect(restarts()).toEqual([]);
  expect(told(looks.setStatus(PRIMARY, { moves: STILL }).look())).toEqual([]);
  expect(restarts()).toEqual([`restart-pod ${LOG}-0`]);
});

test.for([0, 1, 2, 3])(
  'slot migration resumes when the last member is back (crash in reconcile %i)',
  (crash) => {
    const looks = moving().write({}, { restart: `${LOG},${REPLICA}@1` });
    looks.settle();
    looks.setStatus(PRIMARY, { moves: STILL });
    for (const name of [LOG, REPLICA]) looks.setPod(name, { readySince: NOW });
    const said = [0, 1, 2, 3, 4].map((at) => told(looks.look(at === crash)));
    expect(said).toEqual([[], [], [], [], ['move']]);
    expect(looks.deeds).toEqual([`restart-pod ${LOG}-0`, `restart-pod ${REPLICA}-0`]);
  },
);

test('an operator without the previous status restarts no member while slots migrate', () => {
  const looks = moving().write(IMAGE);
  looks.observed = { ...looks.observed, previous: undefined };
  expect(told(looks.look())).toEqual(['stop']);
  expect(looks.deeds).toEqual([]);
});

test('an unhealthy member is repaired while slots migrate', () => {
  const looks = moving().write(IMAGE).setPod(REPLICA, { ready: false });
  looks.look();
  expect(looks.deeds).toEqual([`restart-pod ${REPLICA}-0 force`]);
});

test('restarts that wait for the maintenance window do not pause slot migration', () => {
  const result = moving({ maintenanceWindow: CLOSED }).write(IMAGE).look();
  expect(result.status.pendingUpdates?.waitingFor).toBe('MaintenanceWindow');
  expect(told(result)).toEqual(['move']);
});

test.for([
  ['cannot be scheduled', { readySince: NOW, unschedulable: 'Insufficient memory' }],
  ['stays unready', { readySince: '2025-12-31T23:55:00Z' }],
] as const)('restarts do not pause slot migration if a member %s', ([, pod]) => {
  const looks = moving().write(IMAGE).setStatus(PRIMARY, { moves: STILL });
  looks.look();
  const result = looks.setPod(LOG, { ready: false, ...pod }).look();
  expect(result.status.pendingUpdates?.waitingFor).toBe('MembersHealthy');
  expect(told(result)).toEqual(['move']);
});

test('a migration that fails for lack of memory yields to the restarts that add memory', () => {
  const failing = { ...STILL, lastFailure: { reason: 'no room', agoMs: 1 } };
  const looks = moving().write({ resources: { limits: { memory: '8Gi' } } });
  looks.setStatus(PRIMARY, { moves: { ...failing, slotsToGo: 99 } });
  expect(told(looks.look())).toEqual(['stop']);
  looks.setStatus(PRIMARY, { moves: failing }).look();
  expect(looks.deeds).toEqual([`restart-pod ${REPLICA}-0`]);
});

test('members that cannot migrate slots are upgraded to a version that can', () => {
  const looks = new Looks().write({ numShards: 2, ...IMAGE });
  looks.settle();
  expect(looks.deeds.at(-1)).toBe(`restart-pod ${PRIMARY}-0`);
});

test.for([
  ['a new template', IMAGE, {}],
  ['a new template in its window', { ...IMAGE, maintenanceWindow: OPEN }, {}],
  ['a new volume', {}, { rebuild: `${PRIMARY}@1` }],
] as const)('a new shard that cannot be scheduled does not block %s', ([, spec, commands]) => {
  const looks = able({}).write({ numShards: 2 });
  looks.look();
  const made = running({ spec: { numShards: 2 } });
  const added = [...made.members.keys()].filter((name) => name.includes('-0002-'));
  for (const name of added) {
    looks.observed = withMember(looks.observed, changed(made, name, { moves: STILL }));
    looks.setPod(name, { readySince: '', unschedulable: 'Insufficient memory' });
  }
  looks.write({ numShards: 2, ...spec }, commands).settle();
  expect(looks.deeds.at(-1)).toBe(`restart-pod ${PRIMARY}-0`);
});
