/**
 * Programs that know no clusters, as they come and with a URL, on a plain cluster. They reach it by whichever member
 * their Service leads them to; its primary hands over while they work, as with each update, and the next one is lost.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { APP } from './cluster.ts';
import { Program } from './program.ts';
import { killPrimary, plainShard } from './programs.ts';
import { PythonProgram } from './python.ts';
import { startService } from './service.ts';

const shop = plainShard();
const TIMES = { timeout: 180_000 };
const PATIENCE = { timeout: 60_000 };
const JAVASCRIPT = join(import.meta.dirname, 'javascript');

/** Where programs are told that their database is. */
async function startUrl(): Promise<string> {
  const port = await startService(shop);
  return `rediss://${APP.username}:${APP.password}@127.0.0.1:${port}/3`;
}

/** Starts a program in Python that is told where its database is; `URL` stands for that. */
function startPython(line: string, REDIS_URL: string, SHIPPED_FILE = ''): PythonProgram {
  const args = line.split(' ').map((word) => (word === 'URL' ? REDIS_URL : word));
  return new PythonProgram(shop, args, { REDIS_URL, SHIPPED_FILE });
}

/** A file that workers note in what they have shipped. */
function shippedFile(): string {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-orders-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return join(directory, 'shipped');
}

function startNode(line: string, REDIS_URL: string): Program {
  const environment = { REDIS_URL, NODE_EXTRA_CA_CERTS: shop.caFile };
  return new Program(process.execPath, line.split(' '), JAVASCRIPT, environment);
}

/**
 * Workers of Celery, RQ and Sidekiq take an order out of its queue before they have it: one whose answer is cut off may
 * be lost, as with any Redis.
 */
const CUT_OFF = 2;

interface Working {
  readonly program: Program;
  /** So many things it has done before the primary hands over, again before the next one is lost, and after that. */
  readonly times: number;
  /** Of things that must not be lost. */
  readonly mostLost?: number;
}

/** Each prints a line for each thing that it has done. They have a Service each, and keys of their own. */
const PROGRAMS: Readonly<Record<string, (url: string) => Working>> = {
  "Django's cache and sessions have all that was answered": (url) => ({
    program: startPython('django_pages.py', url),
    times: 15,
  }),
  'Celery: orders that were taken are shipped': (url) => {
    const shipped = shippedFile();
    startPython('-m celery -A shop_tasks worker -c 2', url, shipped);
    const program = startPython('task_orders.py celery', url, shipped);
    return { program, times: 30, mostLost: CUT_OFF };
  },
  'RQ: orders that were taken are shipped': (url) => {
    const shipped = shippedFile();
    // a worker that is cut off while it is not asking for work ends
    startPython('again.py -m rq.cli worker --url URL', url, shipped);
    const program = startPython('task_orders.py rq', url, shipped);
    return { program, times: 5, mostLost: CUT_OFF };
  },
  'BullMQ: every job is done': (url) => ({
    program: startNode('bull_jobs.ts 5000', url),
    times: 40,
  }),
  'connect-redis: sessions keep what they were told': (url) => ({
    program: startNode('sessions.ts', url),
    times: 40,
  }),
  'what Sidekiq sends: jobs now and later, workers and their signs of life': (url) => ({
    program: startNode('sidekiq_commands.ts', url),
    times: 40,
    mostLost: CUT_OFF,
  }),
};

test(
  'programs lose nothing by a hand-over, nor by the loss of the next primary',
  TIMES,
  async () => {
    const working = await Promise.all(
      Object.values(PROGRAMS).map(async (start) => start(await startUrl())),
    );
    const allGetOn = (): Promise<unknown> =>
      Promise.all(
        working.map(({ program: { lines }, times }) => {
          const before = lines.length;
          return expect.poll(() => lines.length, PATIENCE).toBeGreaterThanOrEqual(before + times);
        }),
      );
    await allGetOn();
    await shop.ready();
    await shop.handOver('0001');
    await allGetOn();
    await killPrimary(shop);
    await allGetOn();
    const lost = await Promise.all(
      working.map(async ({ program, mostLost = 0 }) => {
        const verdict = await program.verdict();
        return verdict.lost.slice(mostLost);
      }),
    );
    const rules = Object.keys(PROGRAMS);
    expect(lost.map((things, at) => [rules[at], things])).toEqual(rules.map((rule) => [rule, []]));
  },
);
