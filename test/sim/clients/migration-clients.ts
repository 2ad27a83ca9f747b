/**
 * Simulated clients for slot migration runs. Each client uses its own keys and tracks the values that they may hold. It
 * reports an impossible value immediately.
 */
import { invariant } from '#base/invariant.ts';
import { ClusterClient } from '../migration/movers.ts';
import type { SimCluster } from '../parts/cluster.ts';
import type { Reply } from './client.ts';

export class MigrationClients {
  readonly cluster: SimCluster;
  /** Descriptions of the violations. */
  readonly faults: string[] = [];
  /** If false, clients start no new commands. */
  running = true;
  /** The number of acknowledged writes. */
  acknowledged = 0;
  /** Incremented when a FLUSHALL starts, and again when it ends. */
  flushes = 0;
  /** True while a FLUSHALL is in flight, or if its outcome is unknown. */
  flushing = false;
  /** True if no faults are injected, apart from clock skew. */
  isCalm = false;
  /** True if acknowledged writes must never be lost. */
  readonly #isDurable: boolean;
  readonly #clients: ClusterClient[] = [];
  #activeClients = 0;

  constructor(cluster: SimCluster) {
    this.cluster = cluster;
    this.#isDurable = cluster.shards[0].options.durability !== 'async';
  }

  /** See {@link ClusterClient.redirects}. */
  get redirects(): number {
    return Math.max(0, ...this.#clients.map(({ redirects }) => redirects));
  }

  /** Adds a client. `round` is called repeatedly, and must call `next` when it has finished. */
  join(thinkMs: number, round: (client: ClusterClient, next: () => void) => void): void {
    const { world } = this.cluster;
    const client = new ClusterClient(this.cluster);
    this.#clients.push(client);
    this.#activeClients++;
    const next = (): void => {
      if (this.running) world.after(world.between(0, thinkMs), () => round(client, next));
      else this.#activeClients--;
    };
    next();
  }

  reportViolation(what: string): void {
    if (this.#isDurable) this.faults.push(`${what} at ${this.cluster.world.nowMs.toFixed(1)}`);
  }

  /** Stops new commands, waits for those in flight, and throws if there were violations. */
  end(limitMs = 30_000): void {
    this.running = false;
    const done = this.cluster.world.runUntilDone(() => this.#activeClients === 0, limitMs);
    invariant(done, 'all commands are answered in the end');
    invariant(this.faults.length === 0, this.faults.slice(0, 5).join('; '));
  }
}

/**
 * Tracks the possible values of a counter. `low` was acknowledged, and increments up to `high` have an unknown outcome.
 */
class Count {
  readonly #crew: MigrationClients;
  readonly #key: string;
  #low = 0;
  #high = 0;
  /**
   * The value of {@link MigrationClients.flushes} at the start of the last answered command, and at the start of the
   * command in flight.
   */
  #flushesBefore = 0;
  #flushes = 0;

  constructor(crew: MigrationClients, key: string) {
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
      crew.reportViolation(`${this.#key} is ${count}, not in ${least}..${this.#high}`);
    }
    this.#low = count;
    this.#high = count;
    crew.acknowledged++;
  }
}

/** Adds a client that increments a counter. */
export function counter(crew: MigrationClients, key: string, thinkMs = 4): void {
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

/**
 * Adds a client that stores enough data in another client's slot to make copying slow. It increments a counter in a
 * large hash there.
 */
export function largeValueClient(crew: MigrationClients, tag: string): void {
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

/** Adds a client whose transactions increment a counter, append to a list and add to a set. The three must agree. */
export function transactionClient(crew: MigrationClients, tag: string): void {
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
        if (number !== length || added !== 1)
          crew.reportViolation(`${tag} has ${JSON.stringify(results)}`);
        count.is(Number(number));
      }
      next();
    });
  });
}

/** Adds two clients that increment the same number with WATCH. No number may be written twice. */
export function watchClients(crew: MigrationClients, key: string): void {
  const written = new Set<number>();
  let highest = 0;
  const { world } = crew.cluster;
  for (let i = 0; i < 2; i++) {
    crew.join(10, (client, next) => {
      const least = highest;
      const probe = [
        ['WATCH', key],
        ['GET', key],
      ];
      client.sendAll(probe, (seen) => {
        if (seen === undefined) {
          next();
          return;
        }
        const { connection } = client;
        const number = Number(seen[1] ?? 0) + 1;
        if (number <= least)
          crew.reportViolation(`${key} went back to ${number - 1} after ${least}`);
        const write = (): void => {
          if (client.connection !== connection) {
            next();
            return;
          }
          const unit = [['MULTI'], ['SET', key, String(number)], ['EXEC']];
          client.sendHere(unit, (replies) => {
            if (Array.isArray(replies?.at(-1))) {
              if (written.has(number))
                crew.reportViolation(`two clients wrote ${number} to ${key}`);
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

/** Adds a producer that pushes jobs and a consumer that blocks for them. Each job must be delivered once. */
export function queueClients(crew: MigrationClients, key: string): void {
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
          if (done.has(job)) crew.reportViolation(`job ${job} of ${key} was delivered twice`);
          done.add(job);
          waiting.delete(job);
        }
        // At the end, drain the queue.
        if (!crew.running && (isHandingOut || reply !== null)) take();
        else if (!crew.running && waiting.size > cutOff) {
          crew.reportViolation(
            `${waiting.size} jobs of ${key} were lost, but only ${cutOff} replies were`,
          );
          next();
        } else next();
      });
    };
    take();
  });
}

/**
 * Adds a client that sets a key with a TTL and polls until it expires. The key must not expire early or late, and must
 * not reappear. Without faults, its TTL must never increase.
 */
export function expiryClient(crew: MigrationClients, key: string, slackMs: number): void {
  const { world } = crew.cluster;
  let at = 0;
  crew.join(10, (client, next) => {
    const forMs = 20 + world.random.below(200);
    const value = String(at++);
    const begunMs = world.nowMs;
    const { flushes } = crew;
    let pollsLeft = 6;
    client.send(['SET', key, value, 'PX', String(forMs)], (reply) => {
      if (reply === undefined) {
        next();
        return;
      }
      const setMs = world.nowMs;
      let minMs = Infinity;
      const probe = (): void => {
        const askedMs = world.nowMs;
        const question = [
          ['GET', key],
          ['PTTL', key],
        ];
        client.sendAll(question, (answers) => {
          const [found, leftMs] = answers ?? [];
          const isGone = found === null;
          if (crew.isCalm && Number(leftMs) > minMs)
            crew.reportViolation(`the TTL of ${key} increased`);
          if (Number(leftMs) >= 0) minMs = Number(leftMs);
          if (isGone && world.nowMs < begunMs + forMs - slackMs) {
            if (!crew.flushing && crew.flushes === flushes)
              crew.reportViolation(`${key} expired too early`);
          }
          if (!isGone && found !== undefined) {
            if (pollsLeft < 6) crew.reportViolation(`${key} reappeared after it expired`);
            if (askedMs > setMs + forMs + slackMs)
              crew.reportViolation(`${key} did not expire in time`);
          }
          if (isGone) pollsLeft--;
          if (pollsLeft === 0 || found === undefined) next();
          else world.after(world.between(0, 15), probe);
        });
      };
      probe();
    });
  });
}
