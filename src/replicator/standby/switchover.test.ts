/** Tests both sides of a switchover against the recorded archive of the other cluster. */
import { describe, expect, test, vi } from 'vitest';
import { ALL, LOWER, RecordedCluster, UPPER } from '#backup/replay/testing/recorded-cluster.ts';
import type { RecordedShard } from '#backup/replay/testing/recorded-shard.ts';
import { modeRecord, positionRecord } from '#storage/following/records.ts';
import { NEVER_FOLLOWED } from '#storage/following/state.ts';
import type { Library } from '#storage/keyspace/libraries.ts';
import type { Switchover } from '#protocol/replicator/switchover.ts';
import { CutoverChecker } from './cutover.ts';
import { originOf } from './locate.ts';
import { type ArchivePosition, encodePosition, encodePositions } from './position.ts';
import { successorPositions } from './successor.ts';
import { contentOf, SimulatedStandby, SOON } from './testing/simulated-standby.ts';
import { withTokenDigest } from './token.ts';

const OFFER: Switchover = { token: 'id/1', successorId: 'standby', successorEpoch: 1, digest: '' };

async function createPair(): Promise<[RecordedCluster, SimulatedStandby]> {
  const other = await RecordedCluster.create();
  await other.addShard('0001', LOWER);
  await other.addShard('0002', UPPER);
  await other.takeBase(1);
  await other.store(2);
  return [other, await new SimulatedStandby(other, [ALL]).seed()];
}

function position({ archive }: RecordedCluster, fields: Partial<ArchivePosition> = {}): Library {
  const origin = originOf(archive, 1, { shard: '0001', number: 1 }, Date.now());
  return positionRecord('0001', encodePosition({ ...origin, clusterId: 'standby', ...fields }));
}

function promotion(token: string): Library {
  return modeRecord({ ...NEVER_FOLLOWED, epoch: 1, token });
}

async function log(
  other: RecordedCluster,
  record: Library,
  shards: RecordedShard[] = other.active,
): Promise<void> {
  for (const shard of shards)
    shard.write(Date.now(), ({ keyspace }) => keyspace.following.put(record));
  await other.store(Date.now());
}

describe('the standby', () => {
  function follow(standby: SimulatedStandby): () => Promise<unknown> {
    const { follower } = standby.follow();
    const checker = new CutoverChecker(follower, standby);
    return async () => {
      await vi.waitUntil(() => standby.isCaughtUp && follower.isAtTail, SOON);
      return await checker.check();
    };
  }

  test('is ready from the token of the last shard until the source cancels', async () => {
    const [other, standby] = await createPair();
    const check = follow(standby);
    expect(await check()).toMatchObject({ result: 'waiting', code: 'NotDemoted' });
    await log(other, position(other, { awaited: OFFER }), other.shards.slice(0, 1));
    expect(await check()).toMatchObject({ result: 'waiting', code: 'Behind' });
    await log(other, position(other, { awaited: OFFER }));
    expect(await check()).toEqual({ result: 'ready', token: 'id/1' });
    await log(other, promotion(''));
    expect(await check()).toMatchObject({ result: 'waiting', code: 'NotDemoted' });
    expect(standby.drivers[0].keyspace.following.all.size).toBe(0);
  });

  test.for([
    [{ digest: null }, 'Behind'],
    [{ digest: 'other keys' }, 'DigestMismatch'],
    [{ successorId: 'third' }, 'OtherSuccessor'],
    [{ successorEpoch: 2 }, 'NotDemoted'],
  ] as const)('does not accept a token with %o', async ([fields, code]) => {
    const [other, standby] = await createPair();
    await log(other, position(other, { awaited: { ...OFFER, ...fields } }));
    expect(await follow(standby)()).toMatchObject({ code });
  });
});

describe('the demoted cluster', () => {
  async function demote(other: RecordedCluster, own: SimulatedStandby): Promise<void> {
    await log(other, position(other));
    await other.store(Date.now());
    const positions = await successorPositions(other.archive, own);
    own.positions = encodePositions(await withTokenDigest(positions, own));
  }

  test('skips its own writes up to the promotion, even inside one entry', async () => {
    const [other, own] = await createPair();
    const [lower, upper] = other.shards;
    Array.from(upper.migrate(lower, UPPER));
    upper.logMigration({ op: 'retire' });
    own.drivers[0].push('a', false, 'replicated');
    await demote(other, own);
    lower.write(3, (driver) => {
      driver.push('a', false, 'replicated');
      driver.keyspace.following.put(promotion('standby/1'));
      driver.push('a', false, 'new');
    });
    const added = await other.addShard('0002');
    Array.from(lower.migrate(added, UPPER));
    added.write(3, (driver) => driver.push('a', false, 'moved'));
    await other.store(4);
    own.follow();
    await own.expectSameKeys();
  });

  test('stops at a forced promotion, and applies nothing after it', async () => {
    const [other, own] = await createPair();
    await demote(other, own);
    await log(other, promotion(''));
    other.shards[0].write(3, (driver) => driver.set('b', 'new'));
    await other.store(4);
    expect(await own.follow().ended).toMatchObject({ code: 'ForcedPromotion' });
    expect(contentOf(own.drivers)).toEqual([]);
  });

  test('needs a live standby that follows it', async () => {
    const [other, own] = await createPair();
    const stopReason = { code: 'ArchiveGap', message: '', isInconsistent: false };
    await expect(successorPositions(other.archive, own)).rejects.toThrow(
      'has not recently followed',
    );
    for (const [record, fault] of [
      [position(other, { clusterId: 'third' }), 'follows another source'],
      [position(other, { timeMs: 1 }), 'has only the writes before 1970'],
      [modeRecord({ epoch: 1, isFollowing: true, token: '', stopReason }), 'has stopped'],
      [promotion(''), 'is promoted'],
    ] as const) {
      await log(other, record);
      await expect(successorPositions(other.archive, own)).rejects.toThrow(fault);
    }
  });
});
