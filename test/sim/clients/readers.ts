/**
 * Simulates replica reads (READONLY) of a pair of counters that another client increments in one EXEC. In any role, a
 * data member must return only committed data and whole execution units, and values must never decrease on one
 * connection. One reader omits READONLY, so it must be redirected or get the latest value.
 *
 * Only one seed in four runs these clients (profile.ts). Extra traffic changes a run, and the other seeds were meant to
 * stay unchanged.
 */
import { rule } from '#node/raft/testing/rules.ts';
import type { SimShard } from '../parts/shard.ts';
import { movedTo, type Reply, ReplyError, type SimConnection } from './client.ts';
import { SideClients } from './side-clients.ts';
import { connectTo, type Workload } from './workload.ts';

const PAIR = ['{pair}a', '{pair}b'] as const;
const READERS = 3;
const READ_PAIR = "return {redis.call('GET', KEYS[1]), redis.call('GET', KEYS[2])}";
/** The probability that a reader reconnects to a random member after a read. */
const MOVE_CHANCE = 0.03;

export class Readers extends SideClients {
  /** The number of acknowledged increments of the pair. */
  raised = 0;
  /** The number of reads of the pair. */
  reads = 0;
  /** The highest counter value that any client has received. */
  #shown = 0;
  /** The member that the writer was redirected to, or '' for any member. */
  #hint = '';

  /** @param workload these clients pause whenever this workload does. */
  constructor(shard: SimShard, workload: Workload, seed: number) {
    super(shard, workload, seed ^ 0x4ead);
    this.later(5, () => this.#raise(null));
    for (let i = 0; i < READERS; i++) this.later(5, () => this.#visit(true));
    this.later(5, () => this.#visit(false));
  }

  #raise(kept: SimConnection | null): void {
    const connection = kept ?? connectTo(this.shard, this.#hint, this.random);
    if (connection === null) {
      this.later(20, () => this.#raise(null));
      return;
    }
    const floor = this.#shown;
    const replies: Reply[] = [];
    const { isOver, end } = this.request(connection, 20, (again) => this.#raise(again));
    connection.onReply = (reply) => {
      replies.push(reply);
      if (isOver() || replies.length < 4) return;
      const answer = replies[3];
      if (Array.isArray(answer)) this.#raisedTo(answer, floor);
      const refused = replies.find((one) => one instanceof ReplyError);
      this.#hint = refused === undefined ? '' : movedTo(refused.line);
      end(Array.isArray(answer) ? connection : null);
    };
    const [a, b] = PAIR;
    connection.commands([['MULTI'], ['INCR', a], ['INCR', b], ['EXEC']]);
  }

  #raisedTo(answer: readonly Reply[], floor: number): void {
    const [a, b] = answer.map(Number);
    rule(a === b, 'an EXEC increments both counters of a pair', () => answer);
    rule(a > floor, 'a value that a member returned was committed', () => ({
      answer,
      shown: floor,
    }));
    this.#shown = Math.max(this.#shown, a);
    this.raised++;
  }

  /** Reads from one member until the connection closes or the reader randomly disconnects. */
  #visit(readOnly: boolean): void {
    const connection = connectTo(this.shard, '', this.random);
    if (connection === null) {
      this.later(20, () => this.#visit(readOnly));
      return;
    }
    let last = 0;
    const read = (): void => {
      if (!readOnly) last = this.#shown;
      if (this.reads % 2 === 0) connection.command('MGET', ...PAIR);
      else connection.command('EVAL_RO', READ_PAIR, '2', ...PAIR);
    };
    connection.onClosed = () => this.later(20, () => this.#visit(readOnly));
    connection.onReply = (reply) => {
      if (Array.isArray(reply)) last = this.#read(reply, last);
      // Defer this, to avoid reentering the member that is sending the reply.
      this.later(12, () => {
        if (connection.closedByMember) return;
        if (this.random.chance(MOVE_CHANCE)) connection.leave();
        else read();
      });
    };
    connection.command(readOnly ? 'READONLY' : 'READWRITE');
  }

  #read(reply: readonly Reply[], last: number): number {
    const [a, b] = reply.map((item) => Number(item ?? 0));
    rule(a === b, 'a member never exposes part of an execution unit', () => reply);
    rule(a >= last, 'reads from one member are monotonic', () => ({ reply, last }));
    this.#shown = Math.max(this.#shown, a);
    this.reads++;
    return a;
  }
}
