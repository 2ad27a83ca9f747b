import { expect, test, vi } from 'vitest';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { MemberPool } from '#operator/controllers/memorycluster/membership/member-pool.ts';
import {
  FollowingCluster,
  REDIS_SPEC,
} from '#operator/controllers/memorycluster/testing/following.ts';
import { created } from '#operator/controllers/memorycluster/testing/observations.ts';
import { FollowingObserver } from './observer.ts';

test.each([
  { annotations: {}, calls: 0 },
  { annotations: { 'holdfast.dev/promote': 'no-fence@1' }, calls: 1 },
])(
  'only a cutover step releases the worker for other clusters: $annotations',
  async ({ annotations, calls }) => {
    const { status } = new FollowingCluster(1).settle();
    const members = { client: () => null } as unknown as MemberPool;
    const withoutPods = { caches: { Pod: { by: () => [] } } } as unknown as ControllerEnv;
    const observer = new FollowingObserver(withoutPods, members);
    const release = vi.fn<() => void>();
    const observing = observer.observe(created({ spec: REDIS_SPEC, annotations, status }), release);
    expect(release).toHaveBeenCalledTimes(calls);
    await observing;
  },
);
