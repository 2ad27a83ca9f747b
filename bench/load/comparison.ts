/**
 * Runs the same load on several servers and renders the medians as a table. All servers run at the same time and take
 * turns in short rounds, so that a slow period of the machine affects all of them.
 */
import { setMeasured } from '#bench/measure/cpus.ts';
import { cell, formatNumber, ratio, table } from '#bench/measure/markdown.ts';
import { median, medianBy } from '#bench/measure/median.ts';
import type { Server } from '#bench/servers/server.ts';
import {
  isFailure,
  type Measurement,
  type Observed,
  type Outcome,
  withCpu,
} from './measurement.ts';

/** One load on one server. */
export interface Run {
  /** Loads the initial data before the first round. */
  prepare(): Promise<void>;
  /** Before each round. */
  beforeRound?(seconds: number): Promise<void>;
  run(seconds: number): Promise<Observed>;
}

export interface ComparedCase {
  readonly title: string;
  on(server: Server): Run;
}

export interface Row {
  readonly title: string;
  /** The outcomes of all rounds, by server. */
  readonly outcomes: readonly (readonly Outcome[])[];
}

/** A column that divides one server's results by another's. */
export interface Ratio {
  readonly heading: string;
  readonly ours: string;
  readonly theirs: string;
}

export interface Rounds {
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUpSeconds?: number;
}

export async function compare(
  servers: readonly Server[],
  compared: ComparedCase,
  { rounds, seconds, warmUpSeconds = seconds }: Rounds,
): Promise<Row> {
  const outcomes: Outcome[][] = servers.map(() => []);
  const runs = servers.map((server) => compared.on(server));
  for (const server of servers) setMeasured(server.pids(), false);
  for (const [at, run] of runs.entries()) {
    await attempt(servers[at], outcomes[at], async () => {
      await run.prepare();
      // Run a warm-up round, because JIT compilation for a new load takes several seconds of the server's CPU.
      await run.beforeRound?.(warmUpSeconds);
      await run.run(warmUpSeconds);
    });
    report(compared, 0, servers[at], outcomes[at].at(-1));
  }
  for (let round = 1; round <= rounds; round++) {
    // The order is random, so that no server always follows the same one and inherits its background work.
    for (const [at, run] of shuffled([...runs.entries()])) {
      if (outcomes[at].some(isFailure)) continue;
      await attempt(servers[at], outcomes[at], async () => {
        await run.beforeRound?.(seconds);
        const measured = await withCpu(servers[at], () => run.run(seconds));
        outcomes[at].push(measured);
      });
      report(compared, round, servers[at], outcomes[at].at(-1));
    }
  }
  for (const server of servers) setMeasured(server.pids(), true);
  return { title: compared.title, outcomes };
}

function shuffled<Item>(items: readonly Item[]): Item[] {
  const keyed = items.map((item) => ({ item, key: Math.random() }));
  return keyed.sort((a, b) => a.key - b.key).map(({ item }) => item);
}

function report(
  { title }: ComparedCase,
  round: number,
  server: Server,
  outcome: Outcome | undefined,
): void {
  if (outcome === undefined) return;
  const text = isFailure(outcome) ? outcome.failed : plain(outcome);
  process.stderr.write(`${title}, round ${round}, ${server.title}: ${text}\n`);
}

async function attempt(
  server: Server,
  outcomes: Outcome[],
  step: () => Promise<void>,
): Promise<void> {
  setMeasured(server.pids(), true);
  try {
    await step();
  } catch (error) {
    outcomes.push({ failed: error instanceof Error ? error.message : String(error) });
  }
  setMeasured(server.pids(), false);
}

function plain({ perSecond, cpuMicroseconds, generatorCpu }: Measurement): string {
  const generator = `generator ${Math.round(generatorCpu * 100)} %`;
  return `${formatNumber(perSecond)}/s, ${formatNumber(cpuMicroseconds)} µs CPU, ${generator}`;
}

/** At this CPU utilization or above, the load generator counts as the bottleneck. */
export const GENERATOR_BUSY = 0.93;

export const LEGEND =
  'cells show operations per second (p50 / p99 latency of a pipeline in ms; CPU per operation of the serving ' +
  'process + its other processes in µs); `*`: the load generator was saturated; ' +
  'ratios divide Holdfast by the other server, for operations per second (with the quartiles of the rounds) and ' +
  'for CPU per operation (lower is better)';

/** Returns a sentence with the load generator's peak CPU utilization, for the text above a table. */
export function describeGenerator(rows: readonly Row[]): string {
  const measured = rows
    .flatMap(({ outcomes }) => outcomes.flat())
    .filter((one): one is Measurement => !isFailure(one));
  const busiest = Math.max(0, ...measured.map(({ generatorCpu }) => generatorCpu));
  return `The load generator used at most ${Math.round(busiest * 100)} % of its CPU.`;
}

/** @param titles the server titles, by column. */
export function renderComparison(
  titles: readonly string[],
  rows: readonly Row[],
  ratios: readonly Ratio[],
): string {
  const possible = ratios.filter(
    ({ ours, theirs }) => titles.includes(ours) && titles.includes(theirs),
  );
  const head = ['', ...titles, ...possible.map(({ heading }) => heading)];
  const lines = rows.map(({ title, outcomes }) => {
    const quotients = possible.map(({ ours, theirs }) =>
      quotient(outcomes[titles.indexOf(ours)], outcomes[titles.indexOf(theirs)]),
    );
    return [title, ...outcomes.map(middle).map(describe), ...quotients];
  });
  return table(head, lines);
}

/** Returns the run with the median throughput, combined with the median CPU of all runs, or the first failure. */
export function middle(outcomes: readonly Outcome[]): Outcome {
  const failure = outcomes.find(isFailure);
  if (failure !== undefined) return failure;
  const measured = outcomes.filter((outcome): outcome is Measurement => !isFailure(outcome));
  if (measured.length === 0) return { failed: 'not run' };
  return {
    ...medianBy(measured, ({ perSecond }) => perSecond),
    cpuMicroseconds: median(measured.map(({ cpuMicroseconds }) => cpuMicroseconds)),
    cpuMicrosecondsOfAll: median(measured.map(({ cpuMicrosecondsOfAll }) => cpuMicrosecondsOfAll)),
  };
}

function describe(outcome: Outcome): string {
  if (isFailure(outcome)) return cell(`fails: ${outcome.failed}`.slice(0, 60));
  const { perSecond, p50Ms, p99Ms, cpuMicroseconds, cpuMicrosecondsOfAll } = outcome;
  const busy = outcome.generatorCpu >= GENERATOR_BUSY ? '*' : '';
  const others = cpuMicrosecondsOfAll - cpuMicroseconds;
  const rest = others > 0.05 * cpuMicroseconds ? ` + ${formatNumber(others)}` : '';
  const latency = `${formatNumber(p50Ms)} / ${formatNumber(p99Ms)} ms`;
  return `${formatNumber(perSecond)}${busy} (${latency}; ${formatNumber(cpuMicroseconds)}${rest} µs)`;
}

/** Divides the throughputs round by round, and returns the first quartile, the median and the third quartile. */
export function ratioQuartiles(
  ours: readonly Outcome[],
  theirs: readonly Outcome[],
): readonly [number, number, number] {
  const rate = (outcome: Outcome): number => (isFailure(outcome) ? Number.NaN : outcome.perSecond);
  const ratios = ours
    .slice(0, theirs.length)
    .map((outcome, round) => rate(outcome) / rate(theirs[round]))
    .sort((a, b) => a - b);
  const quarter = Math.floor(ratios.length / 4);
  return [ratios[quarter], median(ratios), ratios[ratios.length - 1 - quarter]];
}

export function pairedRatio(ours: readonly Outcome[], theirs: readonly Outcome[]): string {
  const [low, typical, high] = ratioQuartiles(ours, theirs);
  const range =
    Math.min(ours.length, theirs.length) < 2 ? '' : ` (${low.toFixed(2)}–${high.toFixed(2)})`;
  return `**${ratio(typical, 1)}**${range}`;
}

function quotient(ourRounds: readonly Outcome[], theirRounds: readonly Outcome[]): string {
  const [ours, theirs] = [middle(ourRounds), middle(theirRounds)];
  if (isFailure(ours) || isFailure(theirs)) return '–';
  const cpu = ratio(ours.cpuMicroseconds, theirs.cpuMicroseconds);
  return `${pairedRatio(ourRounds, theirRounds)}, CPU ${cpu}`;
}
