/**
 * Runs unmodified applications without cluster support against a standalone-mode cluster. Each is configured with only
 * a URL and connects through a proxy that picks any member. While they run, the shard has a switchover, as in every
 * rolling update, and then a failover.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { APP } from './cluster.ts';
import { Program } from './program.ts';
import { killPrimary, standaloneShard } from './programs.ts';
import { PythonProgram } from './python.ts';
import { startService } from './service.ts';

const shop = standaloneShard();
const TIMES = { timeout: 180_000 };
const PATIENCE = { timeout: 60_000 };
const JAVASCRIPT = join(import.meta.dirname, 'javascript');

/** Starts a proxy and returns the database URL for an application. */
async function startUrl(): Promise<string> {
  const port = await startService(shop);
  return `rediss://${APP.username}:${APP.password}@127.0.0.1:${port}/3`;
}

/** Starts a Python application with the database URL. The word `URL` in `line` is replaced with that URL. */
function startPython(line: string, REDIS_URL: string, SHIPPED_FILE = ''): PythonProgram {
  const args = line.split(' ').map((word) => (word === 'URL' ? REDIS_URL : word));
  return new PythonProgram(shop, args, { REDIS_URL, SHIPPED_FILE });
}

/** Returns the path of a temporary file in which workers record shipped orders. */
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
 * The number of orders that may be lost. Celery and Sidekiq workers remove an order from its queue as they fetch it,
 * so the order is lost if the reply is lost, as with any Redis.
 */
const CUT_OFF = 2;

interface Working {
  readonly program: Program;
  /** The number of operations to complete in each phase: before the switchover, before the failover and after it. */
  readonly times: number;
  /** The number of operations that may be lost. The default is 0. */
  readonly maxLost?: number;
}

/** Each application prints a line for each completed operation, and has its own proxy and its own keys. */
const PROGRAMS: Readonly<Record<string, (url: string) => Working>> = {
  "Django's cache and sessions keep every acknowledged write": (url) => ({
    program: startPython('django_pages.py', url),
    times: 15,
  }),
  'Celery: enqueued orders are shipped': (url) => {
    const shipped = shippedFile();
    startPython('-m celery -A shop_tasks worker -c 2', url, shipped);
    const program = startPython('task_orders.py celery', url, shipped);
    return { program, times: 30, maxLost: CUT_OFF };
  },
  'RQ: enqueued orders are shipped': (url) => {
    const shipped = shippedFile();
    // An RQ worker exits if it is disconnected while it is not polling for work, so again.py restarts it.
    startPython('again.py -m rq.cli worker --url URL', url, shipped);
    const program = startPython('task_orders.py rq', url, shipped);
    return { program, times: 5 };
  },
  'BullMQ: every job is done': (url) => ({
    program: startNode('bull_jobs.ts 5000', url),
    times: 40,
  }),
  'connect-redis: sessions keep every update': (url) => ({
    program: startNode('sessions.ts', url),
    times: 40,
  }),
  'Sidekiq commands: immediate jobs, scheduled jobs and worker heartbeats': (url) => ({
    program: startNode('sidekiq_commands.ts', url),
    times: 40,
    maxLost: CUT_OFF,
  }),
};

test(
  'applications lose no acknowledged work in a switchover followed by a failover',
  TIMES,
  async () => {
    const working = await Promise.all(
      Object.values(PROGRAMS).map(async (start) => start(await startUrl())),
    );
    const waitForProgress = (): Promise<unknown> =>
      Promise.all(
        working.map(({ program: { lines }, times }) => {
          const before = lines.length;
          return expect.poll(() => lines.length, PATIENCE).toBeGreaterThanOrEqual(before + times);
        }),
      );
    await waitForProgress();
    await shop.ready();
    await shop.switchover('0001');
    await waitForProgress();
    await killPrimary(shop);
    await waitForProgress();
    const lost = await Promise.all(
      working.map(async ({ program, maxLost = 0 }) => {
        const result = await program.result();
        return result.lost.slice(maxLost);
      }),
    );
    const rules = Object.keys(PROGRAMS);
    expect(lost.map((things, at) => [rules[at], things])).toEqual(rules.map((rule) => [rule, []]));
  },
);
