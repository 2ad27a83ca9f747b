/**
 * Simulates a job queue with blocking commands. A client pushes jobs to a list, and workers wait for them with BLMOVE,
 * which appends each delivered job to a second list. No job may be delivered twice, no delivery may be rolled back, and
 * no acknowledged job may be lost. Every blocked worker must be served or released, even if its member stops being the
 * primary.
 *
 * Only one seed in four runs these clients (profile.ts). Extra traffic changes a run, and the other seeds were meant to
 * stay unchanged.
 */
import { rule } from '#node/raft/testing/rules.ts';
import type { SimShard } from '../parts/shard.ts';
import { movedTo, type Reply, ReplyError, type SimConnection } from './client.ts';
import { SideClients } from './side-clients.ts';
import { connectTo, type Workload } from './workload.ts';

const JOBS = '{queue}jobs';
const DONE = '{queue}done';
const WORKERS = 4;
/** The probability that a worker disconnects while it is blocked. */
const LEAVE_CHANCE = 0.05;

export class Workers extends SideClients {
  /** The jobs whose push was acknowledged. */
  readonly added = new Set<string>();
  readonly handedOut = new Set<string>();
  #jobs = 0;
  /** The workers that have received a job since {@link finish} started. */
  #served = new Set<number>();
  /** The member of the last redirect, or '' for any member. */
  #hint = '';

  /** @param workload these clients pause whenever this workload does. */
  constructor(shard: SimShard, workload: Workload, seed: number) {
    super(shard, workload, seed ^ 0x90b5);
    this.later(5, () => this.#add(null));
    for (let i = 0; i < WORKERS; i++) this.later(5, () => this.#work(i, null));
  }

  #connect(): SimConnection | null {
    const connection = connectTo(this.shard, this.#hint, this.random);
    this.#hint = '';
    return connection;
  }

  #add(kept: SimConnection | null): void {
    const connection = kept ?? this.#connect();
    if (connection === null) {
      this.later(20, () => this.#add(null));
      return;
    }
    const jobs = Array.from({ length: 1 + this.random.below(3) }, () => `job${++this.#jobs}`);
    const { end } = this.request(connection, 15, (again) => this.#add(again));
    connection.onReply = (reply) => {
      if (reply instanceof ReplyError) {
        this.#hint = movedTo(reply.line);
        end(null);
        return;
      }
      for (const job of jobs) this.added.add(job);
      end(connection);
    };
    connection.command('RPUSH', JOBS, ...jobs);
  }

  #work(worker: number, kept: SimConnection | null): void {
    const connection = kept ?? this.#connect();
    if (connection === null) {
      this.later(20, () => this.#work(worker, null));
      return;
    }
    connection.onClosed = () => this.later(20, () => this.#work(worker, null));
    connection.onReply = (reply) => {
      if (reply instanceof ReplyError) {
        this.#hint = movedTo(reply.line);
        connection.onClosed = () => {};
        this.shard.world.after(0, () => connection.leave());
        this.later(20, () => this.#work(worker, null));
        return;
      }
      if (typeof reply === 'string') this.#handedOut(worker, reply);
      // Defer this, to avoid reentering the member that is sending the reply.
      this.later(8, () => {
        if (!connection.closedByMember) this.#work(worker, connection);
      });
    };
    // Most workers block without a timeout.
    const seconds = this.random.chance(0.8) ? '0' : '0.02';
    connection.command('BLMOVE', JOBS, DONE, 'LEFT', 'RIGHT', seconds);
    if (this.random.chance(LEAVE_CHANCE)) this.later(10, () => connection.leave());
  }

  #handedOut(worker: number, job: string): void {
    rule(!this.handedOut.has(job), 'no job is delivered twice', () => job);
    this.handedOut.add(job);
    this.#served.add(worker);
  }

  /** Checks that every worker is served and every job is in the right list. Call it after all faults are healed. */
  finish(maxMs: number): void {
    const { world } = this.shard;
    this.#served.clear();
    const served = world.runUntilDone(() => this.#served.size === WORKERS, maxMs);
    rule(served, 'a blocked client is served or disconnected', () => [...this.#served]);
    this.running = false;
    world.runUntil(world.nowMs + 600);
    const lists = this.askPrimary(
      maxMs,
      ['MULTI'],
      ['LRANGE', JOBS, '0', '-1'],
      ['LRANGE', DONE, '0', '-1'],
      ['EXEC'],
    );
    this.#compare(lists);
  }

  #compare(lists: readonly Reply[]): void {
    const [waiting, done] = lists.map((list) => (Array.isArray(list) ? list.map(String) : []));
    const all = new Set([...waiting, ...done]);
    const twice = all.size < waiting.length + done.length;
    rule(!twice, 'a moved job is in only one list', () => [waiting, done]);
    const lost = [...this.added].filter((job) => !all.has(job));
    rule(lost.length === 0, 'no job that was added is lost', () => lost);
    const kept = new Set(done);
    const back = [...this.handedOut].filter((job) => !kept.has(job));
    rule(back.length === 0, 'a delivered job stays delivered', () => back);
  }
}
