/** Gives a source access to the following cluster. Requests wait for the primaries until the signal is aborted. */
import type { ShardAccess } from '#protocol/backup/task.ts';
import { pause } from '#service/retry/wait.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import {
  combineKeyDigests,
  type FollowingReport,
  type Positions,
  type StopReason,
  type StreamPosition,
} from '#storage/following/state.ts';
import type { Problem } from '#protocol/replicator/status.ts';
import { ShardLink, type TargetContext } from './shard-link.ts';
import { type DescribeCommand, type SplitOffsets, StreamWriter } from './stream-writer.ts';

const DIGEST_POLL_MS = 25;

export class Target {
  readonly clusterId: string;
  readonly epoch: number;
  readonly shards: readonly Pick<ShardAccess, 'name' | 'slots'>[];
  /** The index in `shards` of each slot's owner. */
  readonly owners = new Uint16Array(SLOT_COUNT);
  readonly #links: readonly ShardLink[];
  readonly #signal: AbortSignal;
  readonly #splitOffsets: SplitOffsets;

  constructor(context: TargetContext, signal: AbortSignal, splitOffsets: SplitOffsets = new Map()) {
    const { cluster, epoch } = context.config();
    this.clusterId = cluster.clusterId;
    this.epoch = epoch;
    this.shards = cluster.shards;
    for (const [shard, { slots }] of cluster.shards.entries()) {
      for (const [first, last] of slots) this.owners.fill(shard, first, last + 1);
    }
    this.#links = cluster.shards.map(({ name }) => new ShardLink(name, context, signal));
    this.#signal = signal;
    this.#splitOffsets = splitOffsets;
    signal.addEventListener('abort', () => {
      for (const link of this.#links) link.close();
    });
  }

  /** The fault that currently delays a request. */
  get error(): Problem | null {
    const errors = this.#links.map(({ error, limitError }) => error.value ?? limitError.value);
    return errors.find((error) => error !== null) ?? null;
  }

  /** Reads the committed state of each shard. */
  read(): Promise<FollowingReport[]> {
    return Promise.all(this.#links.map((link) => link.read()));
  }

  /** Returns the lowest committed position of each stream. It omits a new stream until every shard has it. */
  positions(): Positions {
    const lowest = new Map(this.#links[0].positions);
    for (const { positions } of this.#links) {
      for (const [stream, low] of lowest) {
        const own = positions.get(stream);
        if (own === undefined) lowest.delete(stream);
        else if (isBefore(own, low)) lowest.set(stream, own);
      }
    }
    return Object.fromEntries(lowest);
  }

  /** The caller writes the stream from its entry in `positions()`, or from its start if it has none. */
  open(stream: string, describe?: DescribeCommand): StreamWriter {
    return new StreamWriter(stream, this.epoch, this.#links, this.#splitOffsets, describe);
  }

  /** Returns the lowest format level that the shards have logged. */
  async formatLevel(): Promise<number> {
    return Math.min(...(await this.read()).map(({ formatLevel }) => formatLevel));
  }

  /** Returns the digest of all keys, which is independent of the shard layout. */
  async digest(): Promise<string> {
    return combineKeyDigests(await Promise.all(this.#links.map((link) => this.#digestOf(link))));
  }

  /** Makes all shards read-only. A shard that is already demoted keeps its positions. */
  async demote(positions: Positions): Promise<FollowingReport[]> {
    const request = { epoch: this.epoch, positions };
    await Promise.all(this.#links.map((link) => link.call((primary) => primary.demote(request))));
    return await this.read();
  }

  /** Logs the reason on all shards, which then refuse further units. */
  async stop(reason: StopReason): Promise<void> {
    const request = { epoch: this.epoch, reason };
    await Promise.all(
      this.#links.map((link) => link.call((primary) => primary.stopFollowing(request))),
    );
    await this.read();
  }

  async #digestOf(link: ShardLink): Promise<string> {
    for (;;) {
      const digest = await link.call((primary) => primary.keyDigest());
      if (digest !== null) return digest;
      await pause(DIGEST_POLL_MS, this.#signal);
    }
  }
}

function isBefore(one: StreamPosition, other: StreamPosition): boolean {
  if (one.offset !== other.offset) return one.offset < other.offset;
  if (one.hasEnded !== other.hasEnded) return other.hasEnded === true;
  return one.timeMs < other.timeMs;
}
