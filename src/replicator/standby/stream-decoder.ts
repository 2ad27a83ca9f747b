/** Turns the entries of one source shard into effects for the target, and tracks the position that they reach. */
import type { RangeHeader } from '#backup/timeline/chain.ts';
import type { FrameCursor } from '#storage/feed/frames.ts';
import { effectsFlags, KIND_EFFECTS, LAST_PART } from '#storage/feed/payload.ts';
import { isStateOp, readStateChange, type StateChange } from '#storage/following/records.ts';
import { EffectReader } from '#storage/keyspace/effects/reader.ts';
import type { Entry } from '#protocol/log/entry.ts';
import type { Switchover } from '#protocol/replicator/switchover.ts';
import type { EffectRouter } from './effect-router.ts';
import { cannotResume } from './errors.ts';
import { type ArchivePosition, decodePosition } from './position.ts';
import { SourceShard } from './source-shard.ts';

/** False if the entry's execution unit continues in the next entry. */
export function endsUnit({ kind, payload }: Entry): boolean {
  return kind !== KIND_EFFECTS || (effectsFlags(payload) & LAST_PART) !== 0;
}

export class StreamDecoder {
  readonly shard: SourceShard;
  readonly #start: ArchivePosition;
  readonly #router: EffectRouter;
  readonly #effect = new EffectReader();
  #awaited: Switchover | null;
  #offered: Switchover | null;

  constructor(start: ArchivePosition, router: EffectRouter) {
    this.#start = start;
    this.#router = router;
    this.#awaited = start.awaited;
    this.#offered = start.offered;
    this.shard = new SourceShard(start.shard, start.index, {
      effects: (bytes, from, to) => this.#decodeUnits(bytes, from, to),
      skipped: (reason) => {
        const entry = `entry ${this.shard.tracker.index + 1} of source shard ${start.chain.shard}`;
        throw cannotResume('Damaged', `${entry} cannot be decoded (${reason})`);
      },
    });
  }

  /** @param frame the last applied entry, in the range with this header. */
  positionAt(frame: FrameCursor, { after, last }: RangeHeader): ArchivePosition {
    const { index, checksum } = frame.position();
    return {
      ...this.#start,
      index,
      checksum,
      timeMs: this.shard.tracker.shardTimeMs || this.#start.timeMs,
      rangeIndex: (index === last.index ? index : after.index) + 1,
      shard: this.shard.state,
      awaited: this.#awaited,
      offered: this.#offered,
    };
  }

  /** The first writes of a promoted shard can be in the same entry as its promotion. */
  #decodeUnits(bytes: Uint8Array, start: number, end: number): void {
    const effect = this.#effect;
    for (effect.open(bytes, start, end); effect.next();) {
      if (isStateOp(effect.op)) this.#observe(readStateChange(effect));
      else if (this.#awaited === null) this.#router.route(effect, this.shard.tracker.slots);
    }
  }

  #observe(change: StateChange | null): void {
    if (change?.kind === 'position') {
      this.#offered = decodePosition(change.position)?.awaited ?? null;
    } else if (change?.kind === 'mode') {
      this.#offered = null;
      if (!change.mode.isFollowing) this.#passPromotion(change.mode.epoch, change.mode.token);
    }
  }

  #passPromotion(epoch: number, token: string): void {
    if (this.#awaited === null || epoch < this.#awaited.successorEpoch) return;
    if (token !== this.#awaited.token) {
      const fault =
        'the standby was promoted without the token of this switchover, so it may lack writes of this cluster';
      throw cannotResume('ForcedPromotion', fault);
    }
    this.#awaited = null;
  }
}
