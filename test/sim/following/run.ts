/**
 * Runs one seed with a following shard. Replicators send stale, premature and unfit units of two streams during faults.
 * Unit n appends n to its stream's list, so each list must count up to the stream's position.
 */
import { FollowingRefusal } from '#storage/following/refusals.ts';
import { invariant } from '#base/invariant.ts';
import { pass } from '../clients/ask.ts';
import { startAgain } from '../faults.ts';
import type { RunResult } from '../run.ts';
import { Trace } from '../trace.ts';
import { commands, Target, unitAt } from './target.ts';

const STEPS = 400;
const STREAMS = ['a', 'b'] as const;
const FAULTS = ['crash', 'pause', 'stuck disk'] as const;
type Stream = (typeof STREAMS)[number];

class FollowingRun {
  readonly target: Target;
  readonly trace: Trace;
  /** The highest offsets that a primary has reported as committed. */
  readonly acknowledged = { a: 0, b: 0 };
  readonly faults: Record<string, number> = {};

  constructor(seed: number, print: ((line: string) => void) | null) {
    const durability = seed % 2 === 0 ? 'sync' : 'async';
    this.target = new Target({ seed, durability, limits: { snapshotLogBytes: 4096 } }).demote();
    this.trace = new Trace(this.target.shard.world, print === null ? 'none' : 'events', (line) =>
      print?.(line),
    );
  }

  run(): void {
    const { shard } = this.target;
    const { world } = shard;
    for (let step = 0; step < STEPS; step++) {
      for (const stream of STREAMS) this.#send(stream);
      if (world.random.chance(0.02)) this.#injectFault();
      pass(shard, world.between(0, 20));
    }
    pass(shard, 4000);
    for (const stream of STREAMS) this.#check(stream);
    invariant(shard.divergence().length === 0, 'the members have the same data');
  }

  #send(stream: Stream): void {
    const { shard } = this.target;
    const { random } = shard.world;
    const offset = Math.max(0, this.acknowledged[stream] + random.below(4) - 1);
    const unfit = random.chance(0.1) ? [`INCR ${stream}`] : [];
    const unit = unitAt(offset, commands(`RPUSH ${stream} ${offset}`, ...unfit), stream);
    const acknowledge = (result: number | FollowingRefusal): void => {
      this.trace.note(stream, String(result));
      if (result instanceof FollowingRefusal) return;
      this.acknowledged[stream] = Math.max(this.acknowledged[stream], result);
    };
    for (const node of shard.members.filter(({ member }) => member?.state === 'primary')) {
      shard.ask(node, ({ followingRequests }) => {
        followingRequests.run(
          (target) => target.state().positions[stream]?.offset ?? 0,
          acknowledge,
        );
        followingRequests.run((target) => {
          invariant(
            (target.state().positions[stream]?.offset ?? 0) >= this.acknowledged[stream] ||
              !node.member?.leaseHolds(),
            'no acknowledged unit is lost',
          );
          target.apply(unit);
          return offset + 1;
        }, acknowledge);
      });
    }
  }

  #injectFault(): void {
    const { shard } = this.target;
    const { world, members } = shard;
    const node = members[world.random.below(members.length)];
    const fault = FAULTS[world.random.below(FAULTS.length)];
    if (node.member === null) return;
    const durationMs = world.between(10, 600);
    this.faults[fault] = (this.faults[fault] ?? 0) + 1;
    this.trace.note(node.name, fault);
    if (fault === 'crash') shard.crash(node);
    else if (fault === 'pause') shard.pause(node, durationMs);
    else node.disk.stuck = true;
    world.after(durationMs, () => {
      node.disk.stuck = false;
      startAgain(shard, node);
    });
  }

  #check(stream: Stream): void {
    const offset = this.target.request((shard) => shard.state().positions[stream]?.offset ?? 0);
    const list = this.target.call(`LRANGE ${stream} 0 -1`);
    invariant(Array.isArray(list), 'the shard serves reads');
    invariant(new Set(list).size === list.length, 'no unit is repeated');
    invariant(
      list.length === offset && list.every((n, at) => n === String(at)),
      'no unit is skipped',
    );
    invariant(list.length >= this.acknowledged[stream], 'no acknowledged unit is lost');
  }
}

export function runFollowingSeed(
  seed: number,
  print: ((line: string) => void) | null = null,
): RunResult {
  const run = new FollowingRun(seed, print);
  let failure: string | null = null;
  try {
    run.run();
  } catch (error) {
    failure = error instanceof Error ? (error.stack ?? error.message) : String(error);
  }
  const { world } = run.target.shard;
  return {
    seed,
    failure,
    traceHash: run.trace.hash,
    events: world.events,
    acknowledged: run.acknowledged.a + run.acknowledged.b,
    operations: STEPS * STREAMS.length,
    elections: 0,
    tainted: 0,
    replicaReads: 0,
    invalidations: 0,
    messages: 0,
    jobs: 0,
    changes: 0,
    simulatedMs: world.nowMs,
    checkSteps: 0,
    faults: run.faults,
  };
}
