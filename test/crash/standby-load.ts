/** Appends numbered steps to lists in whichever cluster accepts writes, and detects lost or repeated steps. */
import { deepStrictEqual } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'ioredis';
import { vi } from 'vitest';
import type { LocalCluster } from '#local/cluster.ts';
import { PATIENTLY } from './point-in-time/commands.ts';

const WRITERS = 8;
const PAUSE_MS = 50;
/** A client may repeat a step, but its effects are not idempotent. */
const STEP = `
  redis.call('SET', KEYS[3], 'brief', 'PX', 300)
  if redis.call('LLEN', KEYS[1]) == ARGV[1] - 1 then
    redis.call('RPUSH', KEYS[1], ARGV[1])
    redis.call('XADD', KEYS[2], 'MAXLEN', 5, '*', 'step', ARGV[1])
  end
  return redis.call('LLEN', KEYS[1])`;

export function clientOf({ endpoints }: LocalCluster): Cluster {
  return new Cluster(endpoints).on('error', () => {});
}

function readLists(client: Cluster): Promise<string[][]> {
  return Promise.all(
    Array.from({ length: WRITERS }, (_, writer) => client.lrange(`list:{${writer}}`, 0, -1)),
  );
}

export class StandbyLoad {
  /** A writer tries the next client after each error. */
  readonly clients: Cluster[];
  readonly #acknowledged = Array.from({ length: WRITERS }, () => 0);
  readonly #violations: string[] = [];
  #isStopped = false;

  constructor(first: Cluster) {
    this.clients = [first];
    for (let writer = 0; writer < WRITERS; writer++) void this.#write(writer);
  }

  /** Waits for a few more steps of every writer. */
  async untilWritten(): Promise<void> {
    const goals = this.#acknowledged.map((steps) => steps + 3);
    await vi.waitUntil(
      () => goals.every((goal, writer) => this.#acknowledged[writer] >= goal),
      PATIENTLY,
    );
    deepStrictEqual(this.#violations, []);
  }

  /** Waits until the cluster has every step that is now acknowledged, once and in order. */
  async untilReadable(client: Cluster): Promise<void> {
    const expected = this.#acknowledged.map((length) =>
      Array.from({ length }, (_, at) => `${at + 1}`),
    );
    await vi.waitFor(async () => {
      const lists = await readLists(client);
      deepStrictEqual(
        lists.map((list, writer) => list.slice(0, expected[writer].length)),
        expected,
      );
    }, PATIENTLY);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #write(writer: number): Promise<void> {
    for (let failures = 0; !this.#isStopped; await sleep(PAUSE_MS)) {
      const step = this.#acknowledged[writer] + 1;
      const keys = ['list', 'stream', `brief:${step}`].map((name) => `${name}:{${writer}}`);
      try {
        const length = await this.clients[failures % this.clients.length].eval(
          STEP,
          keys.length,
          ...keys,
          step,
        );
        if (length !== step)
          this.#violations.push(`${keys[0]} has ${String(length)} steps instead of ${step}`);
        this.#acknowledged[writer] = step;
      } catch {
        failures++;
      }
    }
  }
}
