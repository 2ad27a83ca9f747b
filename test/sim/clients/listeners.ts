/**
 * Simulates Pub/Sub clients: subscribers on all data members, and a client that publishes the name of each key that it
 * writes. No subscriber may learn of a write that is later lost (W10), so every key that was received must exist at the
 * end.
 *
 * Only one seed in four runs these clients (profile.ts). Extra traffic changes a run, and the other seeds were meant to
 * stay unchanged.
 */
import { rule } from '#node/raft/testing/rules.ts';
import type { SimShard } from '../parts/shard.ts';
import { movedTo, type Reply, ReplyError, type SimConnection } from './client.ts';
import { SideClients } from './side-clients.ts';
import { connectTo, type Workload } from './workload.ts';

const CHANNEL = 'written';
const SUBSCRIBERS = 3;

export class Listeners extends SideClients {
  /** The number of messages received. */
  messages = 0;
  readonly #received = new Set<string>();
  /** Keys whose write was or may have been refused, although the message was published. */
  readonly #unsure = new Set<string>();
  #keys = 0;
  /** The member that the writer was redirected to, or '' for any member. */
  #hint = '';

  /** @param workload these clients pause whenever this workload does. */
  constructor(shard: SimShard, workload: Workload, seed: number) {
    super(shard, workload, seed ^ 0x11573);
    this.later(5, () => this.#write(null));
    for (let i = 0; i < SUBSCRIBERS; i++) this.later(5, () => this.#listen());
  }

  /** Stops the clients and checks that every key that a subscriber received exists. */
  finish(maxMs: number): void {
    this.running = false;
    const keys = [...this.#received].filter((key) => !this.#unsure.has(key));
    const [, ...found] = this.askPrimary(maxMs, ['MGET', '{told}0', ...keys]);
    const lost = keys.filter((_, at) => found[at] !== 'x');
    rule(lost.length === 0, 'W10 no client is notified of a lost write', () => lost);
  }

  #write(kept: SimConnection | null): void {
    const connection = kept ?? connectTo(this.shard, this.#hint, this.random);
    if (connection === null) {
      this.later(20, () => this.#write(null));
      return;
    }
    const key = `{told}${++this.#keys}`;
    const set = ['SET', key, 'x'];
    const publish = ['PUBLISH', CHANNEL, key];
    const commands = [
      [set, publish],
      [['MULTI'], set, publish, ['EXEC']],
      [['MULTI'], publish, set, ['EXEC']],
    ][this.random.below(3)];
    const replies: Reply[] = [];
    // Outside a transaction a replica refuses only the write, and that reply may never arrive. EXEC refuses both
    // commands.
    const isApart = commands.length === 2;
    if (isApart) this.#unsure.add(key);
    const { end } = this.request(connection, 10, (again) => this.#write(again));
    connection.onReply = (reply) => {
      replies.push(reply);
      if (reply instanceof ReplyError) {
        this.#unsure.add(key);
        this.#hint = movedTo(reply.line) || this.#hint;
      } else if (isApart && replies.length === 1) {
        this.#unsure.delete(key);
      }
      if (replies.length === commands.length) end(this.#unsure.has(key) ? null : connection);
    };
    connection.commands(commands);
  }

  /** Subscribes on one member until the connection closes. */
  #listen(): void {
    const connection = connectTo(this.shard, '', this.random);
    if (connection === null) {
      this.later(20, () => this.#listen());
      return;
    }
    connection.onClosed = () => this.later(20, () => this.#listen());
    connection.onReply = (reply) => {
      if (!Array.isArray(reply) || reply[0] !== 'message') return;
      const [, channel, key] = reply;
      rule(channel === CHANNEL && typeof key === 'string', 'messages are intact', () => reply);
      this.messages++;
      this.#received.add(key);
    };
    connection.command('SUBSCRIBE', CHANNEL);
  }
}
