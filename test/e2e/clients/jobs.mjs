// Runs pipelines, blocking commands and subscribers with ioredis until a line arrives on stdin. For each of several
// hash tags, it adds jobs in pipelines, takes them with BLMOVE, and publishes numbers to a subscriber. It prints one
// line when all have made progress, and finally one line for each tag, which ../jobs.ts evaluates. The settings are
// those of ledger.mjs.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';

const { HOST, PORT = '6379', REDIS_USER, PASSWORD, CA = '/ca/ca.crt', PREFIX } = process.env;
/** Hash tags whose slots are far apart, so that any resharding migrates some of them. */
const TAGS = ['a', 'b', 'c', 'd'];
const PACE_MS = 100;
const SILENT_MS = 3000;

const connection = {
  username: REDIS_USER,
  password: PASSWORD,
  connectTimeout: 2000,
  socketTimeout: 4000,
  maxRetriesPerRequest: 0,
  tls: { ca: readFileSync(CA) },
};

function connect() {
  return new Cluster([{ host: HOST, port: Number(PORT) }], {
    dnsLookup: (address, callback) => callback(null, address),
    slotsRefreshTimeout: 2000,
    redisOptions: connection,
  }).on('error', () => undefined);
}

const client = connect();
let isEnding = false;
const going = () => !isEnding;

class Lane {
  seen = { added: [], taken: [], published: [], subscriptions: [], errors: [] };
  #worker = connect();

  constructor(tag) {
    this.key = `${PREFIX}{${tag}}`;
    const steps = [(n) => this.#add(n), () => this.#take(), (n) => this.#publish(n), () => this.#listen()];
    this.ended = Promise.all(steps.map((step) => this.#repeat(step)));
  }

  async #repeat(step) {
    for (let n = 0; going(); n++) {
      try {
        await step(n);
      } catch (error) {
        this.seen.errors.push(error.message);
        await pause(PACE_MS);
      }
    }
  }

  async #add(n) {
    const jobs = [`${n}a`, `${n}b`, `${n}c`];
    const replies = await client.pipeline(jobs.map((job) => ['rpush', this.key, job])).exec();
    for (const [at, [error]] of replies.entries()) {
      if (error === null) this.seen.added.push(jobs[at]);
      else this.seen.errors.push(error.message);
    }
    await pause(3 * PACE_MS);
  }

  async #take() {
    const job = await this.#worker.blmove(this.key, `${this.key}done`, 'LEFT', 'RIGHT', 1);
    if (job !== null) this.seen.taken.push(job);
  }

  async #publish(n) {
    await client.spublish(this.key, String(n));
    this.seen.published.push(n);
    await pause(PACE_MS);
  }

  /** Subscribes on the slot's primary until messages stop arriving. */
  async #listen() {
    const slot = await client.cluster('KEYSLOT', this.key);
    const [host, port] = client.slots[slot][0].split(':');
    const subscriber = new Redis({ ...connection, host, port: Number(port), retryStrategy: null });
    const delivered = [];
    this.seen.subscriptions.push(delivered);
    subscriber.on('error', () => undefined).on('smessage', (_, n) => delivered.push(Number(n)));
    try {
      await subscriber.ssubscribe(this.key);
      while (going()) {
        await once(subscriber, 'smessage', { signal: AbortSignal.timeout(SILENT_MS) });
      }
    } catch (error) {
      if (error.name !== 'AbortError' && !error.message.startsWith('MOVED')) throw error;
    } finally {
      subscriber.disconnect();
    }
  }

  /** Returns whether a job is added, a job is taken and a message is received within a minute. */
  async getsOn() {
    const { added, taken, subscriptions } = this.seen;
    const counts = () => [added.length, taken.length, subscriptions.flat().length];
    const before = counts();
    for (let waitedMs = 0; waitedMs < 60_000; waitedMs += PACE_MS) {
      if (counts().every((count, at) => count > before[at])) return true;
      await pause(PACE_MS);
    }
    return false;
  }

  async report() {
    await this.ended;
    const waiting = await client.lrange(this.key, 0, -1);
    const done = await client.lrange(`${this.key}done`, 0, -1);
    return `${JSON.stringify({ ...this.seen, waiting, done })}\n`;
  }
}

const lanes = TAGS.map((tag) => new Lane(tag));

async function allGetOn() {
  for (const lane of lanes) {
    if (!(await lane.getsOn())) throw new Error(`${lane.key} is stuck: ${lane.seen.errors.at(-1)}`);
  }
}

await allGetOn();
console.log('going');
await once(createInterface({ input: process.stdin }), 'line');
await allGetOn();
isEnding = true;
const reports = await Promise.all(lanes.map((lane) => lane.report()));
process.stdout.write(reports.join(''), () => process.exit(0));
