import { describe, expect, test } from 'vitest';
import type { Manifest } from '#protocol/backup/manifest.ts';
import { clusterFolder, isBackupObjectName, manifestName } from '#protocol/backup/names.ts';
import { ORIGIN } from '#storage/feed/position.ts';
import type { Base, Chain, ChainStart, RangeHeader, Timeline } from './chain.ts';
import { baseName, chainName, isBaseManifestName, rangeName } from './names.ts';
import { expiredOf, type RetentionInput } from './retention.ts';
import { gapsOf, historiesAt, windowsOf } from './windows.ts';

const NONE: RetentionInput['unreadable'] = { bases: [], chains: [] };
const MIDDLE = { index: 7, term: 1, checksum: 1 };

/** @param id the shard and the chain number, such as `a1`. */
function chain(
  id: string,
  timeMs: number,
  more: Partial<ChainStart> = {},
  isClosing = false,
): Chain {
  const start = { clusterId: 'id', shard: id[0], number: Number(id[1]), incarnation: id };
  const tail = { timeMs, isClosing } as RangeHeader;
  return { ...start, reason: 'New', after: ORIGIN, absentUntilMs: 0, ...more, tail };
}

/** The index of each part equals the time. */
function base(timeMs: number, chains: Record<string, number>, highest = chains): Base {
  const parts = Object.keys(chains).map((shard) => ({ shard, index: timeMs, shardTimeMs: 1 }));
  const manifest = { startedAt: new Date(0).toISOString(), parts } as unknown as Manifest;
  return { object: `base-${timeMs}`, manifest, binding: { chains, highest, timeMs } };
}

function periods(timeline: Timeline): string[] {
  return windowsOf(timeline).map(({ fromMs, toMs }) => `${fromMs}-${toMs}`);
}

function basesAt(timeline: Timeline, timeMs: number): string[] {
  return historiesAt(timeline, timeMs).map((one) => one.base.object);
}

test('backup jobs cannot mistake chains or ranges for their own objects', () => {
  const archive = { cluster: 'shop', clusterId: 'id' };
  const id = { shard: '0001', number: 1 };
  const manifest = manifestName('shop', 'id', baseName(0));
  expect(isBaseManifestName(manifest)).toBe(true);
  for (const name of [chainName(archive, id), rangeName(archive, id, 1)]) {
    expect([isBackupObjectName(name), name.startsWith(clusterFolder(manifest))]).toEqual([
      false,
      false,
    ]);
  }
});

describe('windows and gaps', () => {
  const bases = [base(100, { a: 1, b: 1 })];
  const [a, b] = [chain('a1', 500), chain('b1', 400)];

  test('a time is restorable from the last write of the base until before the slowest chain ends', () => {
    const timeline = { bases, chains: [a, b] };
    expect([99, 100, 399, 400].map((time) => basesAt(timeline, time).length)).toEqual([0, 1, 1, 0]);
    expect(gapsOf(timeline, [a, b])).toEqual([]);
  });

  test('nothing is restorable without a base, or without one of its chains', () => {
    expect(periods({ bases: [], chains: [a, b] })).toEqual([]);
    expect(periods({ bases, chains: [a] })).toEqual([]);
  });

  test('a removed shard causes a gap unless its chain is closed', () => {
    const closed = { bases, chains: [a, chain('b1', 400, {}, true)] };
    expect([periods(closed), gapsOf(closed, [a])]).toEqual([['100-499'], []]);
    expect(gapsOf({ bases, chains: [a, b] }, [a])).toEqual([
      { fromMs: 400, toMs: null, shard: 'b', reason: 'Unclosed' },
    ]);
    const repaired = { bases: [...bases, base(450, { a: 1 }, { a: 1, b: 1 })], chains: [a, b] };
    expect(periods(repaired)).toEqual(['100-399', '450-499']);
    expect(gapsOf(repaired, [a])).toMatchObject([{ fromMs: 400, toMs: 449 }]);
  });

  test('a later shard needs no new base, even if it reuses a name', () => {
    const reused = chain('b2', 480);
    const timeline = { bases, chains: [a, chain('b1', 400, {}, true), reused] };
    expect([periods(timeline), gapsOf(timeline, [a, reused])]).toEqual([['100-479'], []]);
    expect(historiesAt(timeline, 450)[0].chains).toHaveLength(3);
  });

  test('a later shard whose first entries are lost ends the window', () => {
    const chains = [a, b, chain('c1', 500, { after: MIDDLE, absentUntilMs: 300 })];
    expect(gapsOf({ bases, chains }, chains)).toEqual([
      { fromMs: 300, toMs: null, shard: 'c', reason: 'Compacted' },
    ]);
  });

  test('a shard that was archived again from its first entry is not a later shard', () => {
    const chains = [a, b, chain('b2', 500, { incarnation: b.incarnation })];
    expect(historiesAt({ bases, chains }, 300)[0].chains).toEqual([a, b]);
  });

  test.each(['Compacted', 'Diverged', 'Recovered'] as const)(
    'a chain that begins as %s never continues an earlier base',
    (reason) => {
      const next = chain('b2', 500, { reason, after: MIDDLE });
      expect(gapsOf({ bases, chains: [a, b, next] }, [a, next])).toEqual([
        { fromMs: 400, toMs: null, shard: 'b', reason },
      ]);
    },
  );

  test('one history offers its newest base, and a fork offers one base for each side', () => {
    const timeline = {
      bases: [...bases, base(200, { a: 1, b: 1 }), base(300, { a: 1, b: 2 })],
      chains: [a, b, chain('b2', 500, { reason: 'Diverged', after: MIDDLE })],
    };
    expect([150, 250, 350, 450].map((time) => basesAt(timeline, time))).toEqual([
      ['base-100'],
      ['base-200'],
      ['base-200', 'base-300'],
      ['base-300'],
    ]);
  });
});

describe('retention', () => {
  const current = [chain('a1', 1000), chain('c1', 1000)];
  const timeline = {
    bases: [
      base(100, { a: 1, b: 1 }),
      base(300, { a: 1 }, { a: 1, b: 1 }),
      base(800, { a: 1, c: 1 }, { a: 1, b: 1, c: 1 }),
    ],
    chains: [...current, chain('b1', 200, {}, true)],
  };

  function expired(retentionMs: number, nowMs: number, unreadable = NONE): string[] {
    const { bases, ranges } = expiredOf({ timeline, current, unreadable, retentionMs, nowMs });
    return [...bases, ...ranges.map((one) => `${one.chain.shard} < ${one.keepFrom}`)];
  }

  test('unreadable objects, such as those from before encryption, expire with the bases after them', () => {
    const chains = [
      { shard: 'a', number: 0 },
      { shard: 'a', number: 1 },
      { shard: 'd', number: 1 },
    ];
    const unreadable = { bases: ['base-050', 'base-400'], chains };
    expect(expired(950, 1000, unreadable)).toEqual([]);
    expect(expired(500, 1000, unreadable)).toEqual([
      'base-050',
      'base-100',
      'a < Infinity',
      'a < 300',
      'b < Infinity',
    ]);
  });

  test('it keeps the newest base before the window and every range after that base', () => {
    expect(expired(950, 1000)).toEqual([]);
    expect(expired(500, 1000)).toEqual(['base-100', 'a < 300', 'b < Infinity']);
    expect(expired(1, 1000)).toEqual([
      'base-100',
      'base-300',
      'a < 800',
      'c < 800',
      'b < Infinity',
    ]);
  });

  test('one clock that jumps ahead expires nothing', () => {
    expect(expired(950, 1e9)).toEqual([]);
    expect(expired(500, 550)).toEqual([]);
  });
});
