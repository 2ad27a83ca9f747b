/**
 * A simulated client that periodically runs FLUSHALL on one shard. It checks that the keys of that shard are deleted
 * and that the keys of other shards remain.
 */
import { utf8 } from '#base/bytes.ts';
import { slotOfKey } from '#base/slot.ts';
import type { MigrationTriggers } from '../migration/moments.ts';
import type { SimMember } from '../parts/member.ts';
import type { SimShard } from '../parts/shard.ts';
import { ReplyError } from './client.ts';
import type { MigrationClients } from './migration-clients.ts';

const KEYS = Array.from({ length: 12 }, (_, i) => `flushed${i}`);
const SLOTS = KEYS.map((key) => slotOfKey(utf8(key), 0, key.length));

/** @param moments if given, most flushes run just as a shard receives the decision that it owns the migrated slots. */
export function flusher(crew: MigrationClients, moments: MigrationTriggers | null): void {
  const { shards, world } = crew.cluster;
  let round = 0;
  let isUnclear = false;
  crew.join(100, (client, next) => {
    const value = String(++round);
    const each = (at: number, then: () => void, words: (key: string) => string[]): void => {
      if (at === KEYS.length) then();
      else {
        client.send(words(KEYS[at]), (reply) => {
          if (reply === undefined) next();
          else each(at + 1, then, words);
        });
      }
    };
    const flushSoon = (): void => {
      const anywhere = shards[world.random.below(shards.length)];
      if (moments === null || world.random.chance(0.3)) {
        flush(anywhere);
        return;
      }
      let isBegun = false;
      const begin = (shard: SimShard): void => {
        if (!isBegun) flush(shard);
        isBegun = true;
      };
      moments.arm('decision', (_from, { shard }) =>
        world.after(world.between(0, 3), () => begin(shard)),
      );
      world.after(500, () => begin(anywhere));
    };
    const flush = (shard: SimShard): void => {
      const node = shard.primary;
      if (node === undefined) {
        next();
        return;
      }
      const before = epochsAt(node);
      const startMs = world.nowMs;
      crew.flushes++;
      crew.flushing = true;
      const connection = shard.connect(node);
      connection.onReply = (reply) => {
        connection.onClosed = () => {};
        const after = epochsAt(node);
        crew.flushes++;
        crew.flushing = isUnclear;
        const isQuick = !isUnclear && world.nowMs - startMs < 50;
        // Defer this until the member has finished sending its replies.
        world.after(0, () => {
          connection.leave();
          if (reply instanceof ReplyError) next();
          else check(0, before, after, isQuick);
        });
      };
      connection.onClosed = () => {
        // The FLUSHALL may still be committed, if it reached a log.
        isUnclear = true;
        next();
      };
      connection.command('FLUSHALL');
    };
    const check = (
      at: number,
      before: readonly number[],
      after: readonly number[],
      isQuick: boolean,
    ): void => {
      if (at === KEYS.length) {
        next();
        return;
      }
      client.send(['GET', KEYS[at]], (reply) => {
        if (reply === undefined) {
          next();
          return;
        }
        const isSame = before[at] === after[at];
        if (isSame && before[at] > 0 && reply !== null)
          crew.reportViolation(`${KEYS[at]} survived FLUSHALL`);
        if (isSame && before[at] === 0 && isQuick && reply !== value) {
          crew.reportViolation(`${KEYS[at]} was deleted by a FLUSHALL on another shard`);
        }
        check(at + 1, before, after, isQuick);
      });
    };
    each(0, flushSoon, (key) => ['SET', key, value]);
  });
}

/** Returns the epoch at which the member's shard owns each key's slot, or 0 if it does not own the slot. */
function epochsAt({ member }: SimMember): readonly number[] {
  const ranges = member?.ownership.ranges ?? [];
  return SLOTS.map(
    (slot) => ranges.find(({ first, last }) => slot >= first && slot <= last)?.epoch ?? 0,
  );
}
