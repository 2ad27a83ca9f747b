/**
 * Creates one-way and two-way partitions between real members under load. They isolate the primary, another member or
 * one pair. Clients can always reach every member, so a partitioned primary keeps receiving commands.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Prng } from '#base/prng.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { expectWrites, type FaultOptions, type FaultReport, leaseOver } from './freeze.ts';
import { Network, routeThroughProxies } from './network.ts';
import { longestGapMs } from './rounds.ts';
import { readyPrimary, SHARD, trial, type Trial, WRITTEN_WITHIN_MS } from './trial.ts';
import { Watch } from './watch.ts';

type Cut =
  /** The primary is isolated in both directions. */
  | 'primary'
  /** The primary can send but not receive. */
  | 'to-primary'
  /** The primary can receive but not send. */
  | 'from-primary'
  /** The replica is isolated in both directions. */
  | 'replica'
  /** The primary and the replica do not reach each other; both reach the log member. */
  | 'pair'
  /** Every member is isolated. */
  | 'all';
const CUTS: readonly Cut[] = ['primary', 'to-primary', 'pair', 'from-primary', 'replica', 'all'];

export async function partition(options: FaultOptions): Promise<FaultReport> {
  const random = new Prng(options.seed);
  const network = new Network();
  const setting = {
    seed: options.seed,
    commandTimeoutMs: 500,
    hostFor: (from: string, to: string) => network.hostFor(from, to),
    started: (cluster: LocalCluster) => routeThroughProxies(cluster, network),
  };
  try {
    const { result, ...outcome } = await trial(setting, async (trialled) => {
      const { cluster, ledger } = trialled;
      const watch = new Watch(cluster.endpoints, ledger, options.seed);
      const lines: string[] = [];
      try {
        for (let round = 0; round < options.rounds; round++) {
          await delay(200 + random.below(300));
          const lastsMs = options.lastsMs + random.below(options.lastsMs);
          lines.push(await cutOnce(trialled, network, watch, CUTS[round % CUTS.length], lastsMs));
        }
      } finally {
        watch.stop();
      }
      return lines;
    });
    return { lines: result, ...outcome };
  } finally {
    network.close();
  }
}

async function cutOnce(
  trialled: Trial,
  network: Network,
  watch: Watch,
  kind: Cut,
  lastsMs: number,
): Promise<string> {
  const { cluster, load, ledger } = trialled;
  const primary = await readyPrimary(cluster);
  const names = cluster.members().map(({ name }) => name);
  const data = cluster.members().flatMap(({ name, kind: is }) => (is === 'data' ? [name] : []));
  const others = names.filter((name) => name !== primary);
  const replica = data.find((name) => name !== primary) ?? '';
  const restarts = names.map((name) => cluster.restartsOf(name));
  const cutAtMs = performance.now();
  for (const [from, to] of directions(kind, primary, replica, names)) network.cut(from, to);
  const sinceMs = await leaseOver();
  await delay(Math.max(0, cutAtMs + lastsMs - sinceMs));
  if (kind !== 'all') await expectWrites(trialled, `${kind} is cut`);
  const healedAtMs = performance.now();
  network.heal();
  // An isolated member has no lease and cannot commit.
  const alone = kind === 'pair' || kind === 'replica' ? [] : kind === 'all' ? data : [primary];
  for (const name of alone) {
    const answers = watch.answersBetween(sinceMs, healedAtMs, data.indexOf(name));
    if (answers > 0) ledger.violations.push(`${name} answered ${answers} times without a lease`);
  }
  await load.nextWrite(WRITTEN_WITHIN_MS);
  await cluster.ready();
  if (names.some((name, at) => cluster.restartsOf(name) !== restarts[at])) {
    ledger.violations.push(`${kind}: a member exited`);
  }
  const gapMs = Math.round(longestGapMs(load.acknowledged, cutAtMs));
  const now = (await cluster.primaryOf(SHARD)) === primary ? 'the same' : 'another';
  const rest = kind === 'primary' ? ` from ${others.join(', ')}` : '';
  return `${kind} cut${rest} for ${Math.round(healedAtMs - cutAtMs)} ms: no write for ${gapMs} ms, then ${now} primary`;
}

function directions(
  kind: Cut,
  primary: string,
  replica: string,
  names: readonly string[],
): [string, string][] {
  const others = (name: string): string[] => names.filter((other) => other !== name);
  const from = (name: string): [string, string][] => others(name).map((other) => [name, other]);
  const to = (name: string): [string, string][] => others(name).map((other) => [other, name]);
  switch (kind) {
    case 'primary':
      return [...from(primary), ...to(primary)];
    case 'to-primary':
      return to(primary);
    case 'from-primary':
      return from(primary);
    case 'replica':
      return [...from(replica), ...to(replica)];
    case 'pair':
      return [
        [primary, replica],
        [replica, primary],
      ];
    default:
      return names.flatMap(from);
  }
}
