/** Writes to one primary of the source. A skipped or repeated write leaves different data. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { PASSWORD } from './target.ts';

/** Limits the rate, so that the target keeps up on a saturated machine. */
const ROUND_INTERVAL_MS = 10;
const SCRIPT = `local n = redis.call('INCR', KEYS[1]); redis.call('RPUSH', KEYS[2], n .. ':' .. redis.call('TIME')[2])`;

export class Writer {
  /** The number of acknowledged rounds. */
  rounds = 0;
  readonly #client: Redis;
  /** Resolves to the error that ended the writes, or to null. */
  readonly #ended: Promise<unknown>;
  #isStopped = false;

  /** @param tags hash tags of slots that the primary owns. */
  constructor(port: number, tags: readonly string[]) {
    this.#client = new Redis({
      host: '127.0.0.1',
      port,
      password: PASSWORD,
      retryStrategy: () => null,
    });
    // A connection error also fails the round.
    this.#client.on('error', () => undefined);
    this.#ended = this.#run(tags).catch((error: unknown) => error);
  }

  async stop(): Promise<unknown> {
    this.#isStopped = true;
    const error = await this.#ended;
    this.#client.disconnect();
    return error;
  }

  async #run(tags: readonly string[]): Promise<null> {
    for (; !this.#isStopped; this.rounds++) {
      await this.#round(tags[this.rounds % tags.length], this.rounds);
      await sleep(ROUND_INTERVAL_MS);
    }
    return null;
  }

  async #round(tag: string, n: number): Promise<void> {
    const client = this.#client;
    const key = (name: string): string => `{${tag}}:${name}`;
    await Promise.all([
      client.incr(key('counter')),
      client.lpush(key('list'), n, -n),
      client.rpoplpush(key('list'), key('popped')),
      client.xadd(key('stream'), '*', 'n', n),
      client.xadd(key('capped'), 'MAXLEN', '~', 20, '*', 'n', n),
      client.eval(SCRIPT, 2, key('calls'), key('times')),
      client.multi().hincrby(key('hash'), 'sum', n).append(key('text'), `${n},`).exec(),
      client.zincrby(key('scores'), 1.5, n % 7),
      client.sadd(key('set'), n, `m${n}`),
      client.spop(key('set')),
      client.set(key(`lasting:${n}`), n, 'EX', 3600),
      client.set(key(`brief:${n}`), n, 'PX', 5),
      // The target must keep a key whose first expiry time has passed when it applies these commands.
      client.set(key(`rescued:${n}`), n, 'PX', 5),
      client.incr(key(`rescued:${n}`)),
      client.persist(key(`rescued:${n}`)),
    ]);
  }
}
