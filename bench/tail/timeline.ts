/** Loads a server with data, and then measures a steady load during one event after the other. */
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { progress } from '#bench/groups/group.ts';
import { fill, runLoad } from '#bench/load/run.ts';
import { cpuNanoseconds } from '#bench/measure/process-cpu.ts';
import { incompressible } from '#bench/servers/incompressible.ts';

import { Generator, type Percentiles, type Phase, type SteadyLoad } from './load.ts';
import { type Machines, measureSteal } from './machines.ts';
import { type Subject, untilInfo } from './subjects.ts';

/** In the order in which they run. Nothing can follow a migration, which halves the data. */
export const EVENTS = ['snapshot', 'backup', 'rejoin', 'expiry', 'failover', 'migration'] as const;
export type EventName = (typeof EVENTS)[number];

export interface MeasuredPhase extends Phase {
  readonly name: EventName | 'steady';
  /** The share of one CPU that each process used, the primary first. It is 0 for a process that was replaced. */
  readonly cpuShares: readonly number[];
  /** The share of the CPUs' time that a hypervisor gave to other machines. */
  readonly stolenShare: number;
  /** By stage of a commit: the number of batches that spent more than 5 ms in it. */
  readonly slowStages: Readonly<Record<string, number>>;
}

export type Timeline = readonly MeasuredPhase[];

const WARM_UP_SECONDS = 8;
const GENERATOR_WARM_UP_MS = 2900;
const LEAD_MS = 500;
/** Both end just before a whole second. */
const STEADY_MS = 11_900;
const NEW_PRIMARY_MS = 4900;
/** The time to create one key that expires, with a margin. */
const EXPIRING_KEY_MS = 0.03;
const STAGE_BUCKET =
  /^holdfast_commit_stage_duration_seconds_bucket\{le="(0\.005|\+Inf)",stage="(\w+)".* (\d+)$/gm;

export async function measureTimeline(
  subject: Subject,
  machines: Machines,
  load: SteadyLoad,
  names: readonly MeasuredPhase['name'][],
): Promise<Timeline> {
  const generator = new Generator(load, subject.certificate);
  try {
    const { keys } = load;
    const { port, caFile } = subject.endpoint;
    const value = incompressible(load.valueBytes);
    await fill(subject.endpoint, [`SET key:__next_int__ ${value}`], keys, keys);
    // At the fixed rate, the code of a commit would take minutes to be optimized.
    const commands = ['GET key:__rand_int__', `SET key:__rand_int__ ${value}`];
    await runLoad({
      port,
      caFile,
      commands,
      keys,
      connections: 4,
      pipeline: 1,
      seconds: WARM_UP_SECONDS,
    });
    await Promise.all([subject.settle(), generator.ready]);
    machines.isolate(generator.pid);
    await generator.measure(subject.endpoint, 0, () => sleep(GENERATOR_WARM_UP_MS));
    const timeline: MeasuredPhase[] = [];
    for (const name of names) {
      if (timeline.at(-1)?.name === 'backup') await subject.rest?.();
      const work = await prepare(subject, name, load.keys);
      if (work !== undefined) timeline.push(await measurePhase(subject, generator, name, work));
    }
    return timeline;
  } finally {
    generator.close();
  }
}

/** Returns the work to measure, unless the server has no such event. */
async function prepare(
  subject: Subject,
  name: MeasuredPhase['name'],
  keys: number,
): Promise<(() => Promise<void>) | undefined> {
  if (name === 'steady') return () => sleep(STEADY_MS);
  if (name === 'expiry') return await prepareExpiry(subject, Math.ceil(keys / 2));
  if (name === 'rejoin') return await subject.prepareRejoin();
  if (name === 'migration') return await subject.startMigration?.();
  if (name !== 'failover') return () => subject[name]();
  await subject.failOver?.();
  return subject.failOver === undefined ? undefined : () => sleep(NEW_PRIMARY_MS);
}

async function prepareExpiry({ endpoint }: Subject, count: number): Promise<() => Promise<void>> {
  const startMs = Math.round(Date.now() + 2000 + count * EXPIRING_KEY_MS);
  await fill(endpoint, [`SET session:__next_int__ x PXAT ${startMs + 2 * LEAD_MS}`], count, count);
  if (Date.now() > startMs)
    throw new Error('the expiring keys were created too slowly; use an idle machine');
  await sleep(startMs - Date.now());
  // Valkey samples keys, so it finds the last ones slowly.
  return () =>
    untilInfo(
      endpoint,
      'stats',
      (text) => Number(/expired_keys:(\d+)/.exec(text)?.[1]) >= 0.99 * count,
    );
}

async function measurePhase(
  subject: Subject,
  generator: Generator,
  name: MeasuredPhase['name'],
  work: () => Promise<void>,
): Promise<MeasuredPhase> {
  const slowBefore = await slowStagesOf(subject);
  const stolenShareSinceStart = measureSteal();
  let spentNs: number[] = [];
  const phase = await generator.measure(
    subject.endpoint,
    name === 'failover' ? 0 : LEAD_MS,
    async () => {
      const running = subject.pids().filter((pid) => existsSync(`/proc/${pid}`));
      const beforeNs = new Map(running.map((pid) => [pid, cpuNanoseconds(pid)]));
      await work();
      spentNs = subject
        .pids()
        .map((pid) => Math.max(0, cpuNanoseconds(pid) - (beforeNs.get(pid) ?? Infinity)));
    },
  );
  const stolenShare = stolenShareSinceStart();
  const slowStages = await slowStagesOf(subject);
  for (const [stage, count] of Object.entries(slowBefore)) slowStages[stage] -= count;
  const cpuShares = spentNs.map((ns) => Number((ns / 1e9 / phase.seconds).toFixed(2)));
  const shown = ({ p50Ms, p99Ms, maxMs }: Percentiles): string => `${p50Ms}/${p99Ms}/${maxMs}`;
  progress(
    `tail, ${name}: ${phase.seconds} s, GET ${shown(phase.get)}, SET ${shown(phase.set)}, generator ${shown(phase.generator)} ms, ` +
      `CPU ${cpuShares.join(' ')}, stolen ${stolenShare}, slow ${JSON.stringify(slowStages)}\n` +
      `  GET p99 by second: ${phase.get.bySecondMs.join(' ')}\n  SET p99 by second: ${phase.set.bySecondMs.join(' ')}`,
  );
  return { name, ...phase, cpuShares, stolenShare, slowStages };
}

async function slowStagesOf(subject: Subject): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const [, bound, stage, count] of ((await subject.metrics?.()) ?? '').matchAll(STAGE_BUCKET))
    counts[stage] = (counts[stage] ?? 0) + (bound === '+Inf' ? 1 : -1) * Number(count);
  return counts;
}
