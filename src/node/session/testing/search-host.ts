/** Connects search to a test host, which is the primary of all slots and has no peers. */
import type { SearchHost } from '#engine/search/distributed/host.ts';
import { ALL_SLOTS } from '#engine/search/distributed/slot-set.ts';
import type { ShardState, UnitBoundaries } from '#node/session/host.ts';
import { VectorStore } from '#engine/vectors/store.ts';
import { testPlatform } from '#engine/vectors/testing/platform.ts';

export function searchHostOf(host: ShardState & UnitBoundaries): SearchHost {
  const { keyspace, clock } = host;
  return {
    memberId: 'test',
    leaderId: 'test',
    keyspace,
    clock,
    vectors: new VectorStore(testPlatform),
    role: 'primary',
    isLoading: false,
    ownedSlots: ALL_SLOTS,
    primaries: new Map(),
    holdsReads: false,
    mayWrite: true,
    waitsForCommit: true,
    residentLimitBytes: 0,
    get resultBytes() {
      return Math.min(8 << 20, host.limits.replyBytes / 3);
    },
    get epoch() {
      return keyspace.rewinds;
    },
    get formatLevel() {
      return host.formatLevel;
    },
    get newestBatch() {
      return host.newestBatch;
    },
    inUnit: (change) => {
      host.beginUnit();
      change?.();
      const batch = host.newestBatch;
      host.endUnit(batch);
      return batch;
    },
    mayRelease: (batch) => batch < keyspace.openBatch,
    send: () => undefined,
    wake: () => undefined,
  };
}
