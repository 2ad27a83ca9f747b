/**
 * Clients of several shards between which slots move, each with keys of its own of which it knows what they may hold.
 * What cannot be true they report at once.
 */
import { invariant } from '#base/invariant.ts';
import type { Reply } from './client.ts';
import type { SimCluster } from '../parts/cluster.ts';
import { ClusterClient } from '../migration/movers.ts';

export class Crew {
  readonly cluster: SimCluster;
  /** What was wrong. */
  readonly faults: string[] = [];
  /** Nobody begins anything more. */
  running = true;
  /** Writes that were acknowledged. */
  acknowledged = 0;
  /** Rises when a FLUSHALL begins, and when it has ended. */
  flushes = 0;
  /** One is under way, or nobody knows what became of it. */
  flushing = false;
  /** Nobody fails: only clocks differ. */
  isCalm = false;
  /** Acknowledged writes are never lost. */
  readonly #isSure: boolean;
  readonly #clients: ClusterClient[] = [];
  #underWay = 0;

  constructor(cluster: SimCluster) {
    this.cluster = cluster;
    this.#isSure = cluster.shards[0].options.durability !== 'async';
  }

  /** See {@link ClusterClient.redirects}. */
  get redirects(): number {
    return Math.max(0, ...this.#clients.map(({ redirects }) => redirects));
  }

  /** One more is at work; `round` is called again and again until it says that it is done. */
  join(thinkMs: number, round: (client: ClusterClient, next: () => void) => void): void {
    const { world } = this.cluster;
    const client = new ClusterClient(this.cluster);
    this.#clients.push(client);
    this.#underWay++;
    const next = (): void => {
      if (this.running) world.after(world.between(0, thinkMs), () => round(client, next));
      else this.#underWay--;
    };
    next();
  }

  wrong(what: string): void {
    if (this.#isSure) this.faults.push(`${what} at ${this.cluster.world.nowMs.toFixed(1)}`);
  }

  /** No more is begun; waits for the rest, and throws what was wrong. */
  end(limitMs = 30_000): void {
    this.running = false;
    const done = this.cluster.world.runWhile(() => this.#underWay === 0, limitMs);
    invariant(done, 'all commands are answered in the end');
    invariant(this.faults.length === 0, this.faults.slice(0, 5).join('; '));
  }
}

/** What a counter may be: `low` was acknowledged, up to `high` it was counted with an outcome that nobody knows. */
class Count {
  readonly #crew: Crew;
  readonly #key: string;
  #low = 0;
  #high = 0;
  /** {@link Crew.flushes} when the last command began that was answered, and the one that is under way. */
  #flushesBefore = 0;
  #flushes = 0;

  constructor(crew: Crew, key: string) {
    this.#crew = crew;
    this.#key = key;
  }

  begins(): void {
    this.#high++;
    this.#flushes = this.#crew.flushes;
  }

  is(count: number): void {
    const crew = this.#crew;
    const mayBeLess = crew.flushing || crew.flushes !== this.#flushesBefore;
    this.#flushesBefore = this.#flushes;
    const least = mayBeLess ? 1 : this.#low + 1;
    if (!(count >= least && count <= this.#high)) {
      crew.wrong(`${this.#key} is ${count}, not in ${least}..${this.#high}`);
    }
    this.#low = count;
    this.#high = count;
    crew.acknowledged++;
  }
}

/** Counts. */
export function counter(crew: Crew, key: string, thinkMs = 4): void {
  const count = new Count(crew, key);
  crew.join(thinkMs, (client, next) => {
    count.begins();
    client.send(['INCR', key], (reply) => {
      if (reply !== undefined) count.is(Number(reply));
      next();
    });
  });
}

const LARGE = 'x'.repeat(300_000);
const LONG = 'x'.repeat(100_000);

/** Has so much in the slot of somebody else that it takes a while to copy, and counts in a large value there. */
export function hoarder(crew: Crew, tag: string): void {
  const key = `{${tag}}large`;
  const count = new Count(crew, key);
  let round = 0;
  crew.join(8, (client, next) => {
    const at = round++ % 60;
    if (at < 8) {
      const large = ['HSET', key, `field${at}`, LARGE];
      client.send(at % 2 === 0 ? large : ['SET', `{${tag}}long${at}`, LONG], next);
      return;
    }
    count.begins();
    client.send(['HINCRBY', key, 'count', '1'], (reply) => {
      if (reply !== undefined) count.is(Number(reply));
      next();
    });
  });
}

/** Counts in three ways at once, by a transaction. */
export function bookkeeper(crew: Crew, tag: string): void {
  const count = new Count(crew, tag);
  let at = 0;
  crew.join(12, (client, next) => {
    const name = String(at++);
    count.begins();
    const unit = [
      ['MULTI'],
      ['INCR', `{${tag}}count`],
      ['RPUSH', `{${tag}}list`, name],
      ['SADD', `{${tag}}set`, name],
      ['EXEC'],
    ];
    client.sendAll(unit, (replies) => {
      const results = replies?.at(-1) as Reply[] | undefined;
      if (results !== undefined) {
        const [number, length, added] = results;
        if (number !== length || added !== 1) crew.wrong(`${tag} has ${JSON.stringify(results)}`);
        count.is(Number(number));
      }
      next();
    });
  });
}

/** Two clients that raise the same number, each only if nobody else has: no number is written twice. */
export function rivals(crew: Crew, key: string): void {
  const written = new Set<number>();
  let highest = 0;
  const { world } = crew.cluster;
  for (let i = 0; i < 2; i++) {
    crew.join(10, (client, next) => {
      const least = highest;
      const look = [
        ['WATCH', key],
        ['GET', key],
      ];
      client.sendAll(look, (seen) => {
        if (seen === undefined) {
          next();
          return;
        }
        const { connection } = client;
        const number = Number(seen[1] ?? 0) + 1;
        if (number <= least) crew.wrong(`${key} is ${number - 1} again, after ${least}`);
        const write = (): void => {
          if (client.connection !== connection) {
            next();
            return;
          }
          const unit = [['MULTI'], ['SET', key, String(number)], ['EXEC']];
          client.sendHere(unit, (replies) => {
            if (Array.isArray(replies?.at(-1))) {
              if (written.has(number)) crew.wrong(`two have written ${number} to ${key}`);
              written.add(number);
              highest = Math.max(highest, number);
              crew.acknowledged++;
            }
            next();
          });
        };
        world.after(world.between(0, world.random.chance(0.3) ? 600 : 20), write);
      });
    });
  }
}

/** One that hands out jobs, and one that waits for them: each job is done once. */
export function workshop(crew: Crew, key: string): void {
  const waiting = new Set<string>();
  const done = new Set<string>();
  let cutOff = 0;
  let at = 0;
  let isHandingOut = true;
  crew.join(60, (client, next) => {
    const job = String(at++);
    client.send(['LPUSH', key, job], (reply) => {
      if (reply !== undefined && !done.has(job)) waiting.add(job);
      isHandingOut = crew.running;
      next();
    });
  });
  crew.join(1, (client, next) => {
    const take = (): void => {
      client.send(['BRPOP', key, '0.3'], (reply) => {
        if (reply === undefined) cutOff++;
        if (Array.isArray(reply)) {
          const job = reply[1] as string;
          if (done.has(job)) crew.wrong(`job ${job} of ${key} is done twice`);
          done.add(job);
          waiting.delete(job);
        }
        // to the last one
        if (!crew.running && (isHandingOut || reply !== null)) take();
        else if (!crew.running && waiting.size > cutOff) {
          crew.wrong(`${waiting.size} jobs of ${key} are lost, and ${cutOff} replies`);
          next();
        } else next();
      });
    };
    take();
  });
}

/**
 * Sets a key that expires, and looks until it is gone: not too early, not too late, and for good. While nobody fails no
 * time comes back either.
 */
export function timekeeper(crew: Crew, key: string, slackMs: number): void {
  const { world } = crew.cluster;
  let at = 0;
  crew.join(10, (client, next) => {
    const forMs = 20 + world.random.below(200);
    const value = String(at++);
    const begunMs = world.nowMs;
    const { flushes } = crew;
    let looks = 6;
    client.send(['SET', key, value, 'PX', String(forMs)], (reply) => {
      if (reply === undefined) {
        next();
        return;
      }
      const setMs = world.nowMs;
      let leastMs = Infinity;
      const look = (): void => {
        const askedMs = world.nowMs;
        const question = [
          ['GET', key],
          ['PTTL', key],
        ];
        client.sendAll(question, (answers) => {
          const [found, leftMs] = answers ?? [];
          const isGone = found === null;
          if (crew.isCalm && Number(leftMs) > leastMs) crew.wrong(`${key} has more time again`);
          if (Number(leftMs) >= 0) leastMs = Number(leftMs);
          if (isGone && world.nowMs < begunMs + forMs - slackMs) {
            if (!crew.flushing && crew.flushes === flushes) crew.wrong(`${key} is gone too early`);
          }
          if (!isGone && found !== undefined) {
            if (looks < 6) crew.wrong(`${key} has come back`);
            if (askedMs > setMs + forMs + slackMs) crew.wrong(`${key} does not go`);
          }
          if (isGone) looks--;
          if (looks === 0 || found === undefined) next();
          else world.after(world.between(0, 15), look);
        });
      };
      look();
    });
  });
}
