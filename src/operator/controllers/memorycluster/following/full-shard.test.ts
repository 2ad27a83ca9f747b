/** Tests the promotion of a cluster whose shards are full. */
import { describe, expect, test } from 'vitest';
import { FollowingCluster } from '#operator/controllers/memorycluster/testing/following.ts';

const READY = { result: 'ready', token: 'switchover', request: '1' } as const;

describe('a promotion', () => {
  test.each([
    ['allkeys-lru', 32, 16, ''],
    ['allkeys-lru', 48.25, 0, ''],
    ['allkeys-lru', 32.5, 16, 'would evict keys'],
    ['volatile-ttl', 49, 0, 'would evict keys'],
    ['noeviction', 41, 16, '16 MiB for change captures'],
    ['noeviction', 49, 0, ''],
  ])(
    'with %s, %d of 48 MiB used and %d reserved, has the refusal "%s"',
    (policy, used, reserved, refusal) => {
      const cluster = new FollowingCluster(1).request('promote', '@1');
      const [memoryBytes, reservedBytes, maxmemoryBytes] = [used, reserved, 48].map(
        (one) => one * 2 ** 20,
      );
      cluster.fill = { memoryBytes, reservedBytes, maxmemoryBytes };
      cluster.spec = { parameters: { 'maxmemory-policy': policy } };
      cluster.cutover = READY;
      cluster.settle();
      expect(cluster.result('promote')).toContain(refusal);
      expect(cluster.readOnlyShards()).toBe(refusal === '' ? 0 : 2);
      cluster.cutover = { ...READY, request: '2' };
      cluster.request('promote', 'force@2').settle();
      cluster.seconds = 5;
      cluster.settle();
      expect(cluster.readOnlyShards()).toBe(0);
    },
  );

  test.each([0, 1, 2, 3])(
    'by force keeps the warning of evictions if the memory falls after %i reconciles',
    (reconciles) => {
      const cluster = new FollowingCluster(1);
      const warnings = () =>
        cluster.settle().status.follow?.findings?.map(({ message }) => message);
      const expected = [expect.stringMatching(/shard 0001 needs 64 MiB .* would evict keys/)];
      cluster.spec = { parameters: { 'maxmemory-policy': 'allkeys-lru' } };
      cluster.fill = { memoryBytes: 2 ** 26, maxmemoryBytes: 2 ** 25 };
      expect(warnings()).toEqual(expected);
      cluster.request('promote', 'force@1').cutover = READY;
      cluster.settle();
      cluster.seconds = 5;
      for (let at = 0; at < reconciles; at++) cluster.reconcile();
      cluster.fill = { memoryBytes: 2 ** 25, maxmemoryBytes: 2 ** 25 };
      expect(warnings()).toEqual(reconciles === 0 ? [] : expected);
      expect(cluster.readOnlyShards()).toBe(0);
    },
  );

  test.each([
    ['noeviction', 'allkeys-lru'],
    ['allkeys-lru', 'noeviction'],
  ])('is refused without room if %s is specified and %s is applied', (policy, maxmemoryPolicy) => {
    const cluster = new FollowingCluster(1).request('promote', '@1');
    cluster.spec = { parameters: { 'maxmemory-policy': policy } };
    cluster.fill = { memoryBytes: 2 ** 26, maxmemoryBytes: 2 ** 25, maxmemoryPolicy };
    cluster.cutover = READY;
    cluster.settle();
    expect(cluster.result('promote')).toContain('would evict keys');
  });

  describe.each([
    ['noeviction', 16],
    ['allkeys-lru', 4],
  ])('by force, with a change to %s and a capture of %i MiB,', (policy, mebibytes) => {
    const specOf = (name: string, size: number) => ({
      parameters: { 'maxmemory-policy': name },
      changeCaptures: [{ name: 'all', maxBytes: `${size}Mi` }],
    });
    const fillOf = (maxmemoryPolicy: string, size: number) => ({
      memoryBytes: 40 << 20,
      reservedBytes: size << 20,
      maxmemoryBytes: 48 << 20,
      maxmemoryPolicy,
      captures: [{ state: 'following', definition: { maxBytes: size << 20 } }] as never,
    });

    test('also waits for a primary that returns after the promotion has begun', () => {
      const cluster = new FollowingCluster(1).request('promote', 'force@1');
      cluster.spec = specOf(policy, mebibytes);
      cluster.fill = null;
      cluster.cutover = READY;
      expect(cluster.reconcile().status.follow?.phase).toBe('promoting');
      cluster.fill = fillOf('allkeys-lru', 16);
      expect(JSON.stringify(cluster.settle().status.conditions)).toContain('has not applied');
      expect(cluster.readOnlyShards()).toBe(2);
      cluster.fill = fillOf(policy, mebibytes);
      cluster.settle();
      expect(cluster.readOnlyShards()).toBe(0);
    });

    test.each([0, 4].flatMap((seen) => [4, 5, 41, 59, 60].map((applied) => [seen, applied])))(
      'never overtakes the change if it is seen after %i s and applied after %i s',
      (seen, applied) => {
        const cluster = new FollowingCluster(1).request('promote', 'force@1');
        cluster.fill = fillOf('allkeys-lru', 16);
        cluster.cutover = READY;
        for (const seconds of [0, seen, applied]) {
          cluster.seconds = seconds;
          cluster.spec = seconds < seen ? specOf('allkeys-lru', 16) : specOf(policy, mebibytes);
          expect(cluster.settle().status.follow?.phase).toBe('following');
        }
        cluster.fill = fillOf(policy, mebibytes);
        cluster.seconds++;
        cluster.settle();
        expect(cluster.result('promote')).toMatch(applied < 60 ? /^Done/ : /has not applied/);
        expect(cluster.readOnlyShards()).toBe(applied < 60 ? 0 : 2);
      },
    );
  });

  test('waits until the memory of every primary is known', () => {
    const cluster = new FollowingCluster(1).request('promote', '@1');
    cluster.fill = null;
    cluster.cutover = READY;
    expect(cluster.settle().status.follow?.request?.waitingFor).toContain('primary of shard 0001');
    expect(cluster.readOnlyShards()).toBe(2);
  });
});
