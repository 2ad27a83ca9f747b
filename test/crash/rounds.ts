/**
 * Runs rounds of kill -9 against a local cluster of real processes under load. It then checks that no acknowledged
 * write was lost, no read from the primary was stale, and all data members have the same keyspace.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Prng } from '#base/prng.ts';
import type { LocalCluster } from '#local/cluster.ts';
import type { AcknowledgementTimes, Load } from './load.ts';
import { describeResult, SHARD, trial, type TrialResult, WRITTEN_WITHIN_MS } from './trial.ts';

export interface CrashOptions {
  readonly rounds: number;
  /** Selects which members are killed and when. The same seed gives a similar run, but not an identical one. */
  readonly seed: number;
  readonly numReplicasPerShard?: number;
  readonly tlsEnabled?: boolean;
  /** True for standalone mode, in which clients connect through any member. */
  readonly standalone?: boolean;
  /** Called after each round with a one-line summary. */
  readonly onRound?: (line: string) => void;
}

/**
 * The members that a round killed: a minority with the primary, a minority without it, or a majority. Without a
 * majority, no write succeeds until members restart.
 */
export type Casualty = 'primary' | 'others' | 'majority';

export interface CrashReport extends TrialResult {
  readonly seed: number;
  readonly rounds: number;
  readonly kills: number;
  /**
   * The longest time without an acknowledged write in each round, grouped by the members killed, in ascending order.
   */
  readonly refusedWriteMs: Readonly<Record<Casualty, readonly number[]>>;
}

export async function crash(options: CrashOptions): Promise<CrashReport> {
  const { seed, rounds } = options;
  const { result, ...outcome } = await trial(options, ({ cluster, load }) =>
    runRounds(cluster, load, options),
  );
  return { seed, rounds, ...result, ...outcome };
}

type Tally = Pick<CrashReport, 'kills' | 'refusedWriteMs'>;

async function runRounds(cluster: LocalCluster, load: Load, options: CrashOptions): Promise<Tally> {
  const random = new Prng(options.seed);
  const refusedWriteMs: Record<Casualty, number[]> = { primary: [], others: [], majority: [] };
  let kills = 0;
  for (let round = 1; round <= options.rounds; round++) {
    await delay(100 + random.below(400));
    const primary = await cluster.primaryOf(SHARD);
    const victims = chooseVictims(cluster, random);
    const killedAtMs = performance.now();
    for (const name of victims) if (cluster.kill(name, 'SIGKILL')) kills++;
    await cluster.ready();
    await load.nextWrite(WRITTEN_WITHIN_MS);
    const gapMs = longestGapMs(load.acknowledged, killedAtMs);
    const casualty = casualtyOf(victims, primary, cluster.members().length);
    refusedWriteMs[casualty].push(gapMs);
    options.onRound?.(
      `round ${round}: killed ${victims.join(', ')} (${casualty}); no write for ${Math.round(gapMs)} ms`,
    );
  }
  for (const gaps of Object.values(refusedWriteMs)) gaps.sort((a, b) => a - b);
  return { kills, refusedWriteMs };
}

function casualtyOf(victims: readonly string[], primary: string | null, members: number): Casualty {
  if (victims.length > (members - 1) / 2) return 'majority';
  return primary !== null && victims.includes(primary) ? 'primary' : 'others';
}

/** Chooses one member in 80% of the rounds, two in 10%, and all in 10%, as in a power failure. */
function chooseVictims(cluster: LocalCluster, random: Prng): string[] {
  const names = cluster.members().map(({ name }) => name);
  const dice = random.below(10);
  const count = dice === 0 ? names.length : dice === 1 ? 2 : 1;
  const victims: string[] = [];
  while (victims.length < count) {
    const [name] = names.splice(random.below(names.length), 1);
    victims.push(name);
  }
  return victims;
}

/** The longest time after `fromMs` in which no client got a write acknowledged. */
export function longestGapMs(acknowledged: AcknowledgementTimes, fromMs: number): number {
  let longest = 0;
  let last = fromMs;
  // Search from the end, because the list covers the whole run.
  const start = acknowledged.findLastIndex((atMs) => atMs < fromMs) + 1;
  for (let at = start; at < acknowledged.length; at++) {
    longest = Math.max(longest, acknowledged[at] - last);
    last = acknowledged[at];
  }
  return longest;
}

/** Formats the report as text. */
export function describeReport(report: CrashReport): string {
  const { refusedWriteMs } = report;
  return [
    `seed ${report.seed}: ${report.rounds} rounds, ${report.kills} kills`,
    `no write was acknowledged, when the round killed the primary: ${percentiles(refusedWriteMs.primary)}`,
    `  other members, no majority: ${percentiles(refusedWriteMs.others)}`,
    `  a majority: ${percentiles(refusedWriteMs.majority)}`,
    ...describeResult(report),
  ].join('\n');
}

function percentiles(ascending: readonly number[]): string {
  if (ascending.length === 0) return 'no such round';
  const at = (fraction: number): string => {
    const index = Math.min(ascending.length - 1, Math.floor(fraction * ascending.length));
    return `${Math.round(ascending[index])} ms`;
  };
  return `p50 ${at(0.5)}, p99 ${at(0.99)}, max ${at(1)} (${ascending.length} rounds)`;
}
