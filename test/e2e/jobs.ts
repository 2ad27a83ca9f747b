/** Pipelines, blocked clients and subscribers (clients/jobs.mjs and jobs.py) through a change, and what they saw. */
import { expect } from 'vitest';
import type { Load } from './load.ts';
import { eventually } from './shell.ts';

/** What happened under one hash tag. */
interface Lane {
  /** Jobs whose RPUSH was acknowledged, and those that BLMOVE gave. */
  readonly added: readonly string[];
  readonly taken: readonly string[];
  /** The two lists at the end. */
  readonly waiting: readonly string[];
  readonly done: readonly string[];
  /** Numbers whose SPUBLISH was acknowledged, and those that each subscription heard. */
  readonly published: readonly number[];
  readonly subscriptions: readonly (readonly number[])[];
  /** What the library did not handle by itself. */
  readonly errors: readonly string[];
}

const PROGRAMS = { ioredis: ['node', 'jobs.mjs'], 'redis-py': ['python3', 'jobs.py'] };

/**
 * All of them get on before `change` and after it, no job is lost, and messages keep their order.
 * @returns how many messages subscriptions have missed, as they may when a link between members breaks
 */
export async function withJobs(
  { pod, settings }: Load,
  what: string,
  change: () => Promise<unknown>,
): Promise<number> {
  const running = Object.entries(PROGRAMS).map(([library, words]) => {
    const PREFIX = `jobs-${library}-${Date.now()}`;
    return { library, program: pod.start(words, { ...settings, PREFIX }) };
  });
  for (const { library, program } of running) {
    await eventually(`jobs of ${library} get on`, 90_000, async () => {
      if (program.failure !== '') throw new Error(program.failure);
      return program.lines.at(0);
    });
  }
  await change();
  const judged = running.map(async ({ library, program }) => {
    const lanes = (await program.stop()).slice(1).map((line) => JSON.parse(line) as Lane);
    const count = (list: keyof Lane): number => lanes.flatMap((lane) => lane[list].flat()).length;
    const missed = lanes.flatMap(missedMessages).length;
    console.log(
      `e2e: ${what}, ${library}: ${count('added')} jobs added, ${count('taken')} taken, ` +
        `${count('published')} messages, ${count('subscriptions')} heard, ${missed} missed while subscribed, ` +
        `${count('errors')} errors`,
      ...new Set(lanes.flatMap(({ errors }) => errors.map((error) => error.slice(0, 90)))),
    );
    expect(lanes).not.toEqual([]);
    expect.soft(lanes.flatMap(lostJobs).slice(0, 5)).toEqual([]);
    expect.soft(lanes.flatMap(lateMessages).slice(0, 5)).toEqual([]);
    return missed;
  });
  return (await Promise.all(judged)).reduce((a, b) => a + b);
}

/** Libraries send again what had no reply, so a job may be there twice, or be done without anybody having been told. */
function lostJobs({ added, taken, waiting, done }: Lane): readonly string[] {
  const kept = new Set([...waiting, ...done]);
  const lost = added.filter((job) => !kept.has(job)).map((job) => `job ${job} is lost`);
  let next = 0;
  for (const job of taken) {
    next = done.indexOf(job, next) + 1;
    if (next === 0)
      return [...lost, `job ${job} was taken, but is not in its place among the done`];
  }
  return lost;
}

/** Of each subscription the acknowledged messages, as they first came. Others may come at any time. */
function heardOf({ published, subscriptions }: Lane): readonly (readonly number[])[] {
  const acknowledged = new Set(published);
  return subscriptions.map((all) => [...new Set(all)].filter((n) => acknowledged.has(n)));
}

function lateMessages(lane: Lane): readonly string[] {
  return heardOf(lane).flatMap((heard) =>
    heard.filter((n, at) => at > 0 && n < heard[at - 1]).map((n) => `message ${n} was overtaken`),
  );
}

/** Acknowledged ones between the first and the last that a subscription heard. */
function missedMessages(lane: Lane): readonly number[] {
  return heardOf(lane).flatMap((heard) => {
    const [first, last] = [Math.min(...heard), Math.max(...heard)];
    return lane.published.filter((n) => first < n && n < last && !heard.includes(n));
  });
}
