/**
 * Runs pipelines, blocking commands and subscribers (clients/jobs.mjs and jobs.py) during a cluster change, and checks
 * their results.
 */
import { expect } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import type { Load } from './load.ts';

/** The results for one hash tag. */
interface Lane {
  /** The jobs whose RPUSH was acknowledged. `taken` has the jobs that BLMOVE returned. */
  readonly added: readonly string[];
  readonly taken: readonly string[];
  /** The final contents of the two lists. */
  readonly waiting: readonly string[];
  readonly done: readonly string[];
  /** The numbers whose SPUBLISH was acknowledged. `subscriptions` has the numbers that each subscription received. */
  readonly published: readonly number[];
  readonly subscriptions: readonly (readonly number[])[];
  /** The errors that the client library did not handle itself. */
  readonly errors: readonly string[];
}

const PROGRAMS = { ioredis: ['node', 'jobs.mjs'], 'redis-py': ['python3', 'jobs.py'] };

/**
 * Checks that all clients make progress before and after `change`, that no job is lost, and that messages stay in
 * order.
 * @returns the number of messages that subscriptions missed, which can happen when a link between members breaks.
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
    await eventually(`jobs of ${library} make progress`, 90_000, async () => {
      if (program.failure !== '') throw new Error(program.failure);
      return program.lines.at(0);
    });
  }
  await change();
  const evaluated = running.map(async ({ library, program }) => {
    const lanes = (await program.stop()).slice(1).map((line) => JSON.parse(line) as Lane);
    const count = (list: keyof Lane): number => lanes.flatMap((lane) => lane[list].flat()).length;
    const missed = lanes.flatMap(missedMessages).length;
    console.log(
      `e2e: ${what}, ${library}: ${count('added')} jobs added, ${count('taken')} taken, ` +
        `${count('published')} messages, ${count('subscriptions')} received, ${missed} missed while subscribed, ` +
        `${count('errors')} errors`,
      ...new Set(lanes.flatMap(({ errors }) => errors.map((error) => error.slice(0, 90)))),
    );
    expect(lanes).not.toEqual([]);
    expect.soft(lanes.flatMap(lostJobs).slice(0, 5)).toEqual([]);
    expect.soft(lanes.flatMap(lateMessages).slice(0, 5)).toEqual([]);
    return missed;
  });
  return (await Promise.all(evaluated)).reduce((a, b) => a + b);
}

/**
 * Describes lost or misordered jobs. Libraries resend commands that got no reply, so a job may be duplicated, or be in
 * `done` but not in `taken`.
 */
function lostJobs({ added, taken, waiting, done }: Lane): readonly string[] {
  const kept = new Set([...waiting, ...done]);
  const lost = added.filter((job) => !kept.has(job)).map((job) => `job ${job} is lost`);
  let next = 0;
  for (const job of taken) {
    next = done.indexOf(job, next) + 1;
    if (next === 0)
      return [...lost, `job ${job} was taken, but is missing or out of order in the done list`];
  }
  return lost;
}

/**
 * Returns each subscription's acknowledged messages in order of first arrival. Unacknowledged messages may arrive at
 * any time, so they are ignored.
 */
function receivedMessages({ published, subscriptions }: Lane): readonly (readonly number[])[] {
  const acknowledged = new Set(published);
  return subscriptions.map((all) => [...new Set(all)].filter((n) => acknowledged.has(n)));
}

function lateMessages(lane: Lane): readonly string[] {
  return receivedMessages(lane).flatMap((received) =>
    received
      .filter((n, at) => at > 0 && n < received[at - 1])
      .map((n) => `message ${n} arrived out of order`),
  );
}

/** Returns the acknowledged messages that a subscription missed between the first and last that it received. */
function missedMessages(lane: Lane): readonly number[] {
  return receivedMessages(lane).flatMap((received) => {
    const [first, last] = [Math.min(...received), Math.max(...received)];
    return lane.published.filter((n) => first < n && n < last && !received.includes(n));
  });
}
