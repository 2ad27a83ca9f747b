/**
 * Generates loads that redis-benchmark cannot: a command at the end of every pipeline (WAITAOF), a mix of commands,
 * sequential keys, or keys in one slot. As in redis-benchmark, a connection sends its next pipeline once it has all
 * replies to the previous one.
 */
import { dial } from '#bench/servers/dial.ts';
import { Latencies } from './latencies.ts';
import { ReplyScanner } from './reply-scanner.ts';
import { Batch, type Command, compile, Numbers } from './template.ts';

export interface Load {
  readonly port: number;
  /** The CA that verifies the server's certificate. If absent, the connection is plaintext. */
  readonly caFile?: string | null | undefined;
  /** Templates (see template.ts); one of them is chosen at random for each command. */
  readonly commands: readonly Command[];
  /** Sent once at the end of each pipeline, and not counted. */
  readonly trailer?: string | undefined;
  readonly connections: number;
  readonly pipeline: number;
  /** The exclusive upper bound of random numbers. */
  readonly keys: number;
  /** Ends the load after this many commands. */
  readonly count?: number;
  /** Ends the load after this time, measured after a warm-up. */
  readonly seconds?: number;
  /** Limits the rate of commands over all connections. */
  readonly maxPerSecond?: number | undefined;
}

export interface LoadResult {
  readonly perSecond: number;
  /** Latencies are those of complete pipelines. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly longestMs: number;
  /** All commands, those of the warm-up included. */
  readonly commands: number;
  /** The generator's own CPU utilization, as a fraction of one CPU. */
  readonly generatorCpu: number;
}

const WARM_UP_MS = 300;
const READ_BUFFER_BYTES = 1 << 20;

/** Rejects when a connection fails or a reply is an error. */
export async function generate(load: Load): Promise<LoadResult> {
  const generator = new Generator(load);
  return await generator.run();
}

class Generator {
  readonly #load: Load;
  readonly #numbers: Numbers;
  #latencies = new Latencies();
  #left: number;
  #commands = 0;
  #stopping = false;
  #open = 0;
  readonly #done = Promise.withResolvers<void>();

  constructor(load: Load) {
    this.#load = load;
    this.#numbers = new Numbers(load.keys, (Math.random() * 2 ** 31) | 0);
    this.#left = load.count ?? Number.POSITIVE_INFINITY;
  }

  async run(): Promise<LoadResult> {
    const { connections, seconds } = this.#load;
    const buffer = new Uint8Array(READ_BUFFER_BYTES);
    this.#open = connections;
    const links = Array.from({ length: connections }, () => this.#connect(buffer));
    await Promise.race([Promise.all(links.map(({ ready }) => ready)), this.#done.promise]);
    for (const { start } of links) start();
    let from = this.#mark();
    if (seconds !== undefined) {
      const warm = [delay(WARM_UP_MS), ...links.map(({ answered }) => answered)];
      await Promise.race([Promise.all(warm), this.#done.promise]);
      this.#latencies = new Latencies();
      from = this.#mark();
      await Promise.race([delay(seconds * 1000), this.#done.promise]);
    } else {
      await this.#done.promise;
    }
    const to = this.#mark();
    // The last replies can be late only because the load ends: WAITAOF then waits for a periodic acknowledgement.
    const [p50Ms, p99Ms] = [0.5, 0.99].map((part) => this.#latencies.percentile(part));
    this.#stopping = true;
    await this.#done.promise;
    return {
      perSecond: ((to.commands - from.commands) * 1000) / (to.atMs - from.atMs),
      p50Ms,
      p99Ms,
      longestMs: this.#latencies.longestMs,
      commands: this.#commands,
      generatorCpu: (to.cpuMs - from.cpuMs) / (to.atMs - from.atMs),
    };
  }

  #mark(): { atMs: number; cpuMs: number; commands: number } {
    const { user, system } = process.cpuUsage();
    return {
      atMs: performance.now(),
      cpuMs: (user + system) / 1000,
      commands: this.#commands,
    };
  }

  /**
   * `ready` resolves when the TCP connection is established. `answered` resolves with the first reply, which may be
   * much later if the server has many connections to accept.
   */
  #connect(buffer: Uint8Array): {
    readonly ready: Promise<void>;
    readonly answered: Promise<void>;
    readonly start: () => void;
  } {
    const { commands, trailer, pipeline, connections, maxPerSecond = Infinity } = this.#load;
    const periodMs = (1000 * connections * pipeline) / maxPerSecond;
    const scanner = new ReplyScanner();
    const last = trailer === undefined ? null : compile(trailer);
    const batch = new Batch(commands.map(compile), last, pipeline, this.#numbers);
    const ready = Promise.withResolvers<void>();
    const answered = Promise.withResolvers<void>();
    let repliesLeft = 0;
    let sentCommands = 0;
    let sentAtMs = 0;
    const send = (): void => {
      sentCommands = Math.min(pipeline, this.#left);
      if (this.#stopping || sentCommands === 0) {
        socket.end();
        if (--this.#open === 0) this.#done.resolve();
        return;
      }
      this.#left -= sentCommands;
      batch.refresh(sentCommands);
      repliesLeft = sentCommands + (last === null ? 0 : 1);
      sentAtMs = performance.now();
      // The buffer can be reused, because all replies arrive before the next write.
      socket.write(batch.whole);
    };
    const received = (bytes: Uint8Array, length: number): void => {
      repliesLeft -= scanner.scan(bytes, 0, length);
      if (scanner.error !== '') {
        this.#fail(new Error(`the server returned an error: ${scanner.error}`));
        socket.destroy();
      } else if (repliesLeft === 0) {
        answered.resolve();
        this.#latencies.add(performance.now() - sentAtMs);
        this.#commands += sentCommands;
        if (periodMs === 0) send();
        else setTimeout(send, Math.max(0, sentAtMs + periodMs - performance.now()));
      }
    };
    const socket = dial(this.#load, { buffer, received, ready: () => ready.resolve() });
    socket.on('error', (error) => this.#fail(error));
    socket.on('close', () => {
      if (repliesLeft > 0) this.#fail(new Error('the server closed a connection'));
    });
    // Connections with a limited rate start at different times, so that they do not send in bursts.
    const start = periodMs === 0 ? send : () => void setTimeout(send, Math.random() * periodMs);
    return { ready: ready.promise, answered: answered.promise, start };
  }

  #fail(error: Error): void {
    this.#stopping = true;
    this.#done.reject(error);
  }
}

function delay(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms).unref();
  });
}
