import { expect, test } from 'vitest';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  reasonOf,
  summarizeActions,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  SimulatedCluster,
  LOG,
  PRIMARY,
  REPLICA,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';

test('Reconciling lasts until the last member is ready, and is not set again by a later fault', () => {
  const simulation = new SimulatedCluster().write({ resources: { limits: { memory: '1Gi' } } });
  for (let at = 0; at < 5; at++) simulation.reconcile();
  expect(simulation.disruptions.at(-1)).toBe(`restart-pod ${PRIMARY}-0`);
  simulation.reconcile();
  const away = simulation.setPod(PRIMARY, { ready: false }).settle();
  expect([away.phase, reasonOf(away, 'Reconciling')]).toEqual(['updating', 'RollingOut']);
  for (const ready of [true, false]) {
    expect(reasonOf(simulation.setPod(PRIMARY, { ready }).reconcile().status, 'Reconciling')).toBe(
      '',
    );
  }
});

test('Reconciling lasts until the pod of a replaced member is ready', () => {
  const simulation = new SimulatedCluster().setPod(REPLICA, { ready: false });
  simulation.setStatus(REPLICA, { memberId: 'new' }).reconcile();
  const voting = simulation.setStatus(REPLICA, { memberId: `id-${REPLICA}` }).settle();
  expect(reasonOf(voting, 'Reconciling')).toBe('ReplacingMember');
  expect(reasonOf(simulation.setPod(REPLICA, { ready: true }).settle(), 'Reconciling')).toBe('');
});

test.each([[LOG], [PRIMARY], [REPLICA, LOG], [PRIMARY, REPLICA, LOG]].map((late) => ({ late })))(
  'ready members whose probes are late restart only after five minutes: $late',
  ({ late }) => {
    const simulation = new SimulatedCluster().write({ image: 'holdfast:next' });
    for (const member of late) {
      simulation.setPod(member, { ready: false, readySince: simulation.now });
      // During an election, no member has a majority to protect.
      simulation.setStatus(member, { quorum: late.length === 1 });
    }
    simulation.settle();
    expect(simulation.disruptions).toEqual([]);

    simulation.now = new Date(Date.parse(simulation.now) + 300_000).toISOString();
    simulation.settle();
    expect(simulation.disruptions).toContain(`restart-pod ${late[0]}-0 force`);
  },
);

test.for([
  { shard: 'serves with its vote', quorum: true, restarts: [] },
  { shard: 'has no majority', quorum: false, restarts: [`restart-pod ${REPLICA}-0 force`] },
])(
  'a starting member that does not respond is restarted only if it cannot be needed: its shard $shard',
  ({ quorum, restarts }) => {
    const simulation = new SimulatedCluster().write({ image: 'holdfast:next' });
    simulation.setStatus(PRIMARY, { quorum, lease: quorum });
    simulation.setPod(REPLICA, { ready: false, isRunning: true, readySince: simulation.now });
    simulation.setPod(LOG, { deleting: true });
    for (const name of [REPLICA, LOG]) {
      const member = { ...changed(simulation.observed, name, {}), status: null };
      simulation.observed = withMember(simulation.observed, member);
    }
    const actions = summarizeActions(plan(simulation.observed, simulation.now));
    expect(actions.filter((line) => line.startsWith('restart'))).toEqual(restarts);
  },
);
