/** A standby without members for tests: real keyspaces behind the target port, which follow a recorded archive. */
import { deepStrictEqual } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import type { RecordedCluster } from '#backup/replay/testing/recorded-cluster.ts';
import { isSameChain } from '#backup/timeline/chain.ts';
import { ByteWriter } from '#base/bytes.ts';
import type { SlotRange } from '#base/slot.ts';
import { FOLLOWING_LEVEL, type StreamPosition } from '#storage/following/state.ts';
import { EffectWriter } from '#storage/keyspace/effects/effects.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { load } from '#storage/snapshot/testing/file.ts';
import { Follower } from '#replicator/standby/follower.ts';
import { basePositions, newestCoverage } from '#replicator/standby/locate.ts';
import type { EffectsWriter, StandbyTarget } from '#replicator/standby/ports.ts';
import { decodePositions, encodePositions } from '#replicator/standby/position.ts';
import { StopFollowing } from '#replicator/target/stop.ts';

export const SOON = { timeout: 30_000, interval: 2 };

export function contentOf(drivers: readonly Driver[]): string[] {
  return drivers.flatMap((driver) => [...driver.describeAll()].map(String)).toSorted();
}

export class SimulatedStandby implements StandbyTarget {
  readonly clusterId = 'standby';
  readonly epoch = 1;
  readonly shards: StandbyTarget['shards'];
  readonly drivers: readonly Driver[];
  positions: Record<string, StreamPosition> = {};
  /** Simulates a crash: every commit after this many fails. */
  commitsLeft = Infinity;
  readonly #source: RecordedCluster;

  constructor(source: RecordedCluster, layout: readonly SlotRange[]) {
    this.#source = source;
    this.shards = layout.map((range, at) => ({ name: `${at}`, slots: [range] }));
    this.drivers = layout.map(() => new Driver('replica'));
    for (const { keyspace } of this.drivers) {
      keyspace.conflicts.listener = ({ reason }) => expect.fail(reason);
    }
  }

  async seed(): Promise<this> {
    const { archive, folder } = this.#source;
    const { base } = await newestCoverage(archive);
    for (const { object } of base.manifest.parts.filter(({ records }) => records > 0)) {
      const { keyspace } = load(readFileSync(join(folder, object))).driver;
      for (const [shard, { slots }] of this.shards.entries()) {
        const keys = new ByteWriter();
        const copy = keyspace.copySlots(...slots[0], keys);
        while (!copy.step(1 << 20));
        this.drivers[shard].keyspace.apply(keys.bytes, 0, keys.length);
      }
    }
    this.positions = encodePositions(await basePositions(archive, base, this.epoch));
    return this;
  }

  /** Follows until the test ends. `ended` resolves with the stop reason or the error. */
  follow(stallMs = 10): { follower: Follower; ended: Promise<unknown> } {
    const stopping = new AbortController();
    const follower = new Follower(this.#source.archive, this, stopping.signal, {
      pollMs: 2,
      stallMs,
    });
    const ended = follower
      .run(decodePositions(this.positions))
      .catch((error: unknown) => (error instanceof StopFollowing ? error.reason : error));
    onTestFinished(async () => {
      stopping.abort();
      await ended;
    });
    return { follower, ended };
  }

  get isCaughtUp(): boolean {
    const reached = decodePositions(this.positions);
    return this.#source.active.every(
      ({ chain, tracker }) =>
        tracker.slots.length === 0 ||
        reached.some((one) => isSameChain(one.chain, chain) && one.index === tracker.index),
    );
  }

  async untilCaughtUp(): Promise<void> {
    await vi.waitUntil(() => this.isCaughtUp, SOON);
  }

  async expectSameKeys(): Promise<void> {
    await this.untilCaughtUp();
    deepStrictEqual(
      contentOf(this.drivers),
      contentOf(this.#source.shards.map(({ driver }) => driver)),
    );
  }

  open(stream: string): EffectsWriter {
    const pending = this.drivers.map(() => new ByteWriter());
    return {
      isFull: true,
      begin: () => undefined,
      effects: (shard, bytes, start, end) => pending[shard].raw(bytes, start, end),
      drop: (shard, first, last) => {
        for (let slot = first; slot <= last; slot++)
          new EffectWriter(pending[shard]).dropSlot(slot);
      },
      commit: (position) => {
        if (this.commitsLeft-- <= 0) return Promise.reject(new Error('crashed'));
        for (const [shard, effects] of pending.entries()) {
          this.drivers[shard].keyspace.apply(effects.bytes, 0, effects.length);
          effects.clear();
        }
        this.positions[stream] = position;
        return Promise.resolve();
      },
    };
  }

  formatLevel(): Promise<number> {
    return Promise.resolve(FOLLOWING_LEVEL);
  }

  digest(): Promise<string> {
    return Promise.resolve(contentOf(this.drivers).join());
  }
}
