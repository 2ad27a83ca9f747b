/** Tests replication of entries that the host must first load from disk. The leader is a, and c lags. */
import { expect, test } from 'vitest';
import type { LogReader } from '#node/raft/options.ts';
import { Solo } from '#node/raft/testing/solo.ts';

test('a follower that needs entries from disk waits for their load, and delays no other follower', () => {
  let isLoaded = false;
  const reader: LogReader = {
    read: () => expect.unreachable('a blocking read'),
    readIfLoaded: (...range) => (isLoaded ? a.disk.read(...range) : []),
  };
  const a = new Solo('abc', { options: { reader, maxCachedBytes: 0, maxInFlightBytes: 1 } });
  const sentTo = (id: string): number[] =>
    a
      .take('append')
      .flatMap(({ to, entries }) => (to === id ? entries.map(({ index }) => index) : []));
  const commit = (): number => {
    const index = a.propose();
    a.sync();
    a.ack('b');
    expect(a.raft.commitIndex).toBe(index);
    return index;
  };
  a.lead();
  a.ack('b');
  a.ack('c');
  const first = commit();
  const second = commit();
  a.take('append');
  a.ack('c', first);
  const third = commit();
  expect(sentTo('c')).toEqual([]);
  isLoaded = true;
  a.raft.entriesLoaded();
  a.act();
  expect(sentTo('c')).toEqual([second, third]);
});

test.each([0, 1, 200])(
  'a lagging follower gets little in each iteration, and catches up with %d new entries in each',
  (count) => {
    const a = new Solo('abc', { options: { maxAppendBytes: 1 << 20, maxInFlightBytes: 1 << 23 } });
    const commit = (entries: number): void => {
      for (let left = entries; left > 0; left--) a.propose(1024);
      a.sync();
      a.ack('b');
    };
    a.lead();
    a.ack('b');
    commit(1000);
    for (let idle = 0; idle < 2; idle++) a.raft.allowCatchUp();
    a.take('append');
    a.ack('c', 1);
    expect(a.raft.holdsCatchUp).toBe(true);
    for (let sentIndex = 1, iterations = 0; sentIndex < a.raft.lastIndex; iterations++) {
      expect(iterations).toBeLessThan(20);
      commit(count);
      const sent = a.take('append').flatMap(({ to, entries }) => (to === 'c' ? entries : []));
      expect(sent.length).toBeLessThanOrEqual(64 + 5 * count);
      sentIndex += sent.length;
      a.raft.allowCatchUp();
      a.act();
    }
  },
);
