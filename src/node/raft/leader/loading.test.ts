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
