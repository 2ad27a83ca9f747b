/**
 * Runs the test/wire applications that have no cluster support in a pod, each configured with only the URL of a
 * standalone-mode cluster. They run concurrently until they are stopped, and then report any lost work.
 */
import { eventually } from '#base/testing/eventually.ts';
import type { ProgramResult } from '../wire/program.ts';
import type { ClientPod, RunningProgram } from './client-pod.ts';

/**
 * The number of primary changes: one for the network partition, one for the pod deletion and two for the rolling
 * update.
 */
const CHANGES = 4;

/**
 * The applications, with their worker commands and the number of jobs that each may lose. Some workers remove a job
 * from its queue as they fetch it, so each primary change can lose one job in flight.
 */
const PROGRAMS = [
  { name: "Django's cache and sessions", line: 'python3 python/django_pages.py', mayLose: 0 },
  {
    name: 'Celery',
    line: 'python3 python/task_orders.py celery',
    workers: 'python3 python/again.py -m celery -A shop_tasks worker -c 2',
    mayLose: CHANGES,
  },
  {
    name: 'RQ',
    line: 'python3 python/task_orders.py rq',
    workers: 'python3 python/again.py -m rq.cli worker --url URL',
    mayLose: 0,
  },
  { name: 'BullMQ', line: 'node javascript/bull_jobs.ts', mayLose: 0 },
  { name: 'connect-redis', line: 'node javascript/sessions.ts', mayLose: 0 },
  { name: "Sidekiq's commands", line: 'node javascript/sidekiq_commands.ts', mayLose: CHANGES },
];
/** The number of further operations that counts as progress. It is small because RQ starts a process for each job. */
const MIN_PROGRESS = 3;
const POLL_MS = 100;

/** A running application and the length of its pauses in output. */
interface Watched {
  readonly name: string;
  readonly mayLose: number;
  readonly program: RunningProgram;
  seen: number;
  sinceMs: number;
  longestMs: number;
}

export interface ProgramOutcome extends ProgramResult {
  readonly name: string;
  readonly mayLose: number;
  readonly done: number;
}

export class StandalonePrograms {
  readonly #watched: readonly Watched[];
  readonly #pollTimer: NodeJS.Timeout;

  /** @param url the cluster's URL. Its certificate is verified with the CA that is mounted in the pod. */
  constructor(pod: ClientPod, url: string) {
    const start = (line: string, name: string): RunningProgram =>
      pod.start(line.replace('URL', url).split(' '), {
        REDIS_URL: url,
        SHIPPED_FILE: `/tmp/${name}`,
        PYTHONPATH: 'python',
        SSL_CERT_FILE: '/ca/ca.crt',
        NODE_EXTRA_CA_CERTS: '/ca/ca.crt',
      });
    this.#watched = PROGRAMS.map(({ name, line, workers, mayLose }) => {
      const file = name.replaceAll(/\W/g, '');
      if (workers !== undefined) start(workers, file);
      const program = start(line, file);
      return { name, mayLose, program, seen: 0, sinceMs: performance.now(), longestMs: 0 };
    });
    this.#pollTimer = setInterval(() => this.#poll(), POLL_MS);
  }

  #poll(): void {
    const nowMs = performance.now();
    for (const watched of this.#watched) {
      const { length } = watched.program.lines;
      if (length > watched.seen) watched.sinceMs = nowMs;
      watched.seen = length;
      watched.longestMs = Math.max(watched.longestMs, nowMs - watched.sinceMs);
    }
  }

  /** Waits until every application has made progress, and prints each one's longest pause since the previous call. */
  async waitForProgress(what: string): Promise<void> {
    const wanted = this.#watched.map(({ program }) => program.lines.length + MIN_PROGRESS);
    await eventually(`applications make progress: ${what}`, 120_000, async () => {
      const late = this.#watched.filter(({ program }, at) => program.lines.length < wanted[at]);
      if (late.length === 0) return true;
      throw new Error(late.map(({ name, program }) => `${name} ${program.failure}`).join(', '));
    });
    const rests = this.#watched.map(({ name, longestMs }) => `${name} ${Math.round(longestMs)} ms`);
    console.log(`e2e: ${what}: longest without a result: ${rests.join(', ')}`);
    for (const watched of this.#watched) watched.longestMs = 0;
  }

  async stop(): Promise<readonly ProgramOutcome[]> {
    clearInterval(this.#pollTimer);
    return Promise.all(
      this.#watched.map(async ({ name, mayLose, program }) => {
        const lines = await program.stop();
        const { lost, twice } = JSON.parse(lines.at(-1) ?? '') as ProgramResult;
        return { name, mayLose, done: lines.length - 1, lost, twice };
      }),
    );
  }
}
