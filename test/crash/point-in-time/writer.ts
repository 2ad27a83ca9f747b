/**
 * Performs the steps of one writer (model.ts) at a limited rate, and records when each took effect. It follows
 * redirects itself, because a cluster client would repeat a step whose reply was lost.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import type { LocalCluster } from '#local/cluster.ts';
import { LOOPBACK } from '#local/ports.ts';
import { type Command, commandsOf, counterKey, type Step, type WriterHistory } from './model.ts';

const PAUSE_MS = 150;
export const TIME_TO_LIVE_MS = 1500;
const SCRIPT = `for _, command in ipairs(cjson.decode(ARGV[1])) do redis.call(unpack(command)) end`;

export class Writer implements WriterHistory {
  readonly tag: string;
  readonly steps: Step[] = [];
  /** For each migration of the writer's slot, a period that includes the change of owner. */
  readonly migrations: { readonly fromMs: number; readonly toMs: number }[] = [];
  readonly #cluster: LocalCluster;
  #client: Redis;
  #failures = 0;
  /** The shard that acknowledged the last step. */
  #shard = '';

  constructor(cluster: LocalCluster, tag: string) {
    this.tag = tag;
    this.#cluster = cluster;
    this.#client = connect(cluster.endpoints[0].port);
  }

  /** Writes until the signal is aborted. A step whose result is unknown by then stays in flight forever. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#step(signal);
      await sleep(PAUSE_MS);
    }
    this.#client.disconnect();
  }

  async #step(signal: AbortSignal): Promise<void> {
    const n = this.steps.length + 1;
    const expiresAtMs = Date.now() + TIME_TO_LIVE_MS;
    const commands = commandsOf(this.tag, n, expiresAtMs);
    const earliestMs = Date.now();
    try {
      await (n % 2 === 0 ? this.#script(commands) : this.#transaction(commands));
    } catch {
      const count = await this.#readCount(signal);
      if (count === null) this.steps.push({ earliestMs, acknowledgedMs: Infinity, expiresAtMs });
      if (count !== n) return;
    }
    // Date.now() rounds down.
    this.steps.push({ earliestMs, acknowledgedMs: Date.now() + 1, expiresAtMs });
    this.#shard = this.#connectedShard();
  }

  #script(commands: readonly Command[]): Promise<unknown> {
    const keys = commands.map(([, key]) => key);
    return this.#client.eval(SCRIPT, keys.length, ...keys, JSON.stringify(commands));
  }

  #transaction(commands: readonly Command[]): Promise<unknown> {
    return this.#client.multi(commands.map((command) => ['call', ...command])).exec();
  }

  /** Finds the primary and returns the number of steps that it has; null if the signal is aborted first. */
  async #readCount(signal: AbortSignal): Promise<number | null> {
    const failedMs = Date.now();
    while (!signal.aborted) {
      try {
        const count = Number(await this.#client.get(counterKey(this.tag)));
        const last = this.steps.at(-1);
        if (last !== undefined && this.#connectedShard() !== this.#shard) {
          this.migrations.push({ fromMs: last.earliestMs, toMs: failedMs });
        }
        return count;
      } catch (error) {
        const moved = /MOVED \d+ \S+:(\d+)/.exec(String(error))?.[1];
        this.#client.disconnect();
        await sleep(PAUSE_MS);
        const { endpoints } = this.#cluster;
        this.#client = connect(
          Number(moved ?? endpoints[++this.#failures % endpoints.length].port),
        );
      }
    }
    return null;
  }

  #connectedShard(): string {
    const { port } = this.#client.options;
    return this.#cluster.members().find(({ ports }) => ports.client === port)?.shard ?? '';
  }
}

/** Returns a client that never reconnects. */
export function connect(port: number): Redis {
  const client = new Redis({
    host: LOOPBACK,
    port,
    protocol: 2,
    retryStrategy: () => null,
    enableReadyCheck: false,
  });
  return client.on('error', () => {});
}
