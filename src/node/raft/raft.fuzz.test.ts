/**
 * Fuzzes simulated Raft groups under faults, each from one seed. The rules of SPEC.md are checked after every step, and
 * the group must recover once the faults end.
 */
import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { scaledTimeout, seeds } from '#base/testing/seeds.ts';
import { NO_FAULTS, Cluster } from './testing/cluster.ts';
import { type ActionCounts, Nemesis } from './testing/nemesis.ts';

const FAULTS_MS = 6000;
const TIMEOUT_MS = scaledTimeout(300_000);
const SEEDS = seeds(300);

interface Run {
  readonly cluster: Cluster;
  readonly deeds: ActionCounts;
}

/** @param stallsOnly injects only repeated leader stalls, with heartbeat threads enabled. */
function runSeed(seed: number, stallsOnly: boolean): Run {
  const cluster = stallsOnly ? new Cluster(seed, { heartbeatThreads: true }) : new Cluster(seed);
  const nemesis = new Nemesis(cluster);
  nemesis.begin({ stallsOnly });
  for (let passed = 0; passed < FAULTS_MS; passed += 500) {
    cluster.schedule.run(500);
    cluster.checker.logs();
  }
  nemesis.end(NO_FAULTS);
  cluster.schedule.run(4000);
  expectRecovered(cluster);
  return { cluster, deeds: nemesis.counts };
}

/** Runs the seeds selected by the environment and returns their number. */
function runSeeds(stallsOnly: boolean, ran: (run: Run) => void): number {
  for (const seed of SEEDS) {
    try {
      ran(runSeed(seed, stallsOnly));
    } catch (error) {
      throw new Error(`SEED=${seed} fails`, { cause: error });
    }
  }
  return SEEDS.length;
}

/** Expects a stable leader that holds a lease and brings every member of its group up to date. */
function expectRecovered(cluster: Cluster): void {
  const leader = cluster.leader();
  expect(leader, 'a leader is elected once faults end').not.toBeNull();
  if (leader === null || leader.raft === null) return;
  const { raft } = leader;
  const { term } = raft;
  expect(raft.leaseValid(leader.localMs()), 'without faults the leader has a lease').toBe(true);
  const index = cluster.call(leader, (raft, nowMs) => raft.propose(2, utf8('last'), nowMs));
  expect(index, 'without faults the leader accepts proposals').toBe(raft.lastIndex);
  cluster.schedule.run(1500);
  cluster.checker.logs();
  expect([raft.role, raft.term], 'without faults the leader is stable').toEqual(['leader', term]);
  const { voters, learners } = raft.membership;
  for (const { id, raft: other } of cluster.members) {
    if (!voters.includes(id) && !learners.includes(id)) continue;
    expect(other?.commitIndex, `${id} is up to date`).toBe(raft.commitIndex);
  }
  expect(raft.commitIndex).toBeGreaterThanOrEqual(index ?? 0);
  expect(raft.cachedBytes, 'memory is bounded').toBeLessThanOrEqual(512 + 64);
}

test(
  'no rule of SPEC.md breaks under faults, and the group recovers',
  () => {
    const total: Record<string, number> = {};
    const count = runSeeds(false, ({ cluster, deeds }) => {
      const { elections, leases, committed } = cluster.checker;
      const { taken, compactions, offers, installs } = cluster.snapshots;
      const files = { taken, compactions, offers, installs };
      const sums = { ...deeds, ...files, elections, leases, committed: committed };
      for (const [name, value] of Object.entries(sums)) total[name] = (total[name] ?? 0) + value;
    });
    if (count === 1) return;
    for (const [name, value] of Object.entries(total)) {
      expect(value, `seeds reach ${name}`).toBeGreaterThan(count / 4);
    }
  },
  TIMEOUT_MS,
);

test(
  'leases stay safe while the command thread of the leader stalls and thread heartbeats are intermittent',
  () => {
    let elections = 0;
    const count = runSeeds(true, ({ cluster }) => {
      elections += cluster.checker.elections;
    });
    expect(elections, 'leaders change').toBeGreaterThan(count);
  },
  TIMEOUT_MS,
);
