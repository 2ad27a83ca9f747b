/**
 * Freezes members (SIGSTOP) under load for longer than a lease, then resumes them. A resumed member still has its old
 * role, so it must detect the pause from its clocks before it sends any reply.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { Prng } from '#base/prng.ts';
import { until } from '#base/testing/eventually.ts';
import { longestGapMs } from './rounds.ts';
import { readyPrimary, trial, type Trial, type TrialResult, WRITTEN_WITHIN_MS } from './trial.ts';
import { Watch } from './watch.ts';

/** A lease has expired this long after its primary was frozen. */
const LEASE_OVER_MS = 800;

export type Frozen = 'primary' | 'replica' | 'log' | 'majority' | 'all';
const KINDS: readonly Frozen[] = ['primary', 'replica', 'majority', 'primary', 'log', 'all'];

export interface FaultReport extends TrialResult {
  readonly lines: readonly string[];
}

export interface FaultOptions {
  readonly rounds: number;
  readonly seed: number;
  /** The minimum duration of a fault, in milliseconds. The maximum is twice this value. */
  readonly lastsMs: number;
}

export async function freeze(options: FaultOptions): Promise<FaultReport> {
  const random = new Prng(options.seed);
  const setting = { seed: options.seed, commandTimeoutMs: 500 };
  const { result, ...outcome } = await trial(setting, async (trialled) => {
    const watch = new Watch(trialled.cluster.endpoints, trialled.ledger, options.seed);
    const lines: string[] = [];
    try {
      for (let round = 0; round < options.rounds; round++) {
        await delay(200 + random.below(300));
        const lastsMs = options.lastsMs + random.below(options.lastsMs);
        lines.push(await freezeOnce(trialled, watch, KINDS[round % KINDS.length], lastsMs, random));
      }
    } finally {
      watch.stop();
    }
    return lines;
  });
  return { lines: result, ...outcome };
}

/**
 * Call right after a fault. Waits until a primary that lost its majority must no longer reply, and returns that time.
 */
export async function leaseOver(): Promise<number> {
  await delay(LEASE_OVER_MS);
  return performance.now();
}

/**
 * Expects writes to succeed while a majority is running. The timeout is generous, because election time depends on the
 * machine.
 */
export async function expectWrites({ load, ledger }: Trial, fault: string): Promise<void> {
  await load.nextWrite(WRITTEN_WITHIN_MS).catch((error: Error) => {
    ledger.violations.push(`${fault} and a majority is running, but ${error.message}`);
  });
}

async function freezeOnce(
  trialled: Trial,
  watch: Watch,
  kind: Frozen,
  lastsMs: number,
  random: Prng,
): Promise<string> {
  const { cluster, load, ledger } = trialled;
  const names = await chooseFrozen(cluster, kind, random);
  const frozenAtMs = performance.now();
  for (const name of names) cluster.kill(name, 'SIGSTOP');
  const sinceMs = await leaseOver();
  await delay(Math.max(0, frozenAtMs + lastsMs - sinceMs));
  const hasMajority = kind !== 'majority' && kind !== 'all';
  if (hasMajority) await expectWrites(trialled, `${kind} is frozen`);
  const wokenAtMs = performance.now();
  for (const name of names) cluster.kill(name, 'SIGCONT');
  const meanwhile = load.writesBetween(sinceMs, wokenAtMs);
  const answers = watch.answersBetween(sinceMs, wokenAtMs);
  if (!hasMajority && meanwhile + answers > 0) {
    ledger.violations.push(
      `${meanwhile} writes acknowledged and ${answers} reads answered while a majority was frozen`,
    );
  }
  await load.nextWrite(WRITTEN_WITHIN_MS);
  await cluster.ready();
  await untilAllAreListed(cluster);
  for (const name of names) {
    if (cluster.restartsOf(name) > 0) ledger.violations.push(`${name} exited when it resumed`);
  }
  const gapMs = Math.round(longestGapMs(load.acknowledged, frozenAtMs));
  return `${kind} (${names.join(', ')}) froze for ${Math.round(wokenAtMs - frozenAtMs)} ms; no write for ${gapMs} ms`;
}

/**
 * Waits until CLUSTER SLOTS lists every data member again. A replica can be ready before its primary lists it. ioredis
 * forgets a member that a reply omits, and could then ask no other member when the primary is frozen.
 */
async function untilAllAreListed({ endpoints }: Trial['cluster']): Promise<void> {
  for (const endpoint of endpoints) {
    const client = new Redis(endpoint);
    const listsAll = async (): Promise<boolean> => {
      const ranges = await client.cluster('SLOTS');
      return ranges.some(([, , ...members]) => members.length === endpoints.length);
    };
    try {
      await until(listsAll, `port ${endpoint.port} lists all data members`, 5, WRITTEN_WITHIN_MS);
    } finally {
      client.disconnect();
    }
  }
}

async function chooseFrozen(
  cluster: Trial['cluster'],
  kind: Frozen,
  random: Prng,
): Promise<string[]> {
  const primary = await readyPrimary(cluster);
  const others = cluster.members().filter(({ name }) => name !== primary);
  const named = (wanted: 'data' | 'log'): string[] =>
    others.flatMap(({ name, kind: is }) => (is === wanted ? [name] : []));
  switch (kind) {
    case 'primary':
      return [primary];
    case 'replica':
      return named('data');
    case 'log':
      return named('log');
    case 'majority':
      return random.chance(0.5) ? [primary, ...named('log')] : others.map(({ name }) => name);
    default:
      return cluster.members().map(({ name }) => name);
  }
}
