/** Tests that the status of a very large cluster fits the CRD schema, whatever happens to all members at once. */
import { expect, test } from 'vitest';
import { parseManifest } from '#api/schema/parse.ts';
import type { ObservedMember, Observed } from './observed.ts';
import { plan } from './plan.ts';
import { created, NOW, running, serving } from './testing/observations.ts';

/** 600 members, which is more than `pendingUpdates.members` can list. */
const spec = { numShards: 200, numReplicasPerShard: 0 };

function withAll(
  observed: Observed,
  change: (observedMember: ObservedMember) => ObservedMember,
): Observed {
  const members = [...observed.members].map(
    ([name, observedMember]) => [name, change(observedMember)] as const,
  );
  return { ...observed, members: new Map(members) };
}

const STAGES: readonly [string, () => Observed][] = [
  ['do not exist yet', () => created({ spec })],
  ['are being formed', () => running({ spec })],
  ['serve', () => serving({ spec })],
  [
    'do not answer',
    () => withAll(serving({ spec }), (observedMember) => ({ ...observedMember, status: null })),
  ],
  [
    'cannot be scheduled',
    () =>
      withAll(running({ spec }), (observedMember) => {
        const pod = observedMember.pod && {
          ...observedMember.pod,
          unschedulable: `no room; ${'x'.repeat(5000)}`,
        };
        return { ...observedMember, status: null, pod };
      }),
  ],
  [
    'have empty disks',
    () =>
      withAll(serving({ spec }), (observedMember) => {
        const empty = { memberId: 'new', formed: false, role: 'unformed', leader: '' } as const;
        const isLeader = observedMember.status?.role === 'primary';
        return isLeader
          ? observedMember
          : {
              ...observedMember,
              status: observedMember.status && { ...observedMember.status, ...empty },
            };
      }),
  ],
  [
    'are to be restarted',
    () => {
      const limits = { memory: '1Gi' };
      const { cluster, object } = created({ spec: { ...spec, resources: { limits } } });
      return { ...serving({ spec }), cluster, object };
    },
  ],
  [
    'have claims of another cluster',
    () => {
      const observed = serving({ spec });
      const live = [...observed.live].map(([key, object]) => {
        const metadata = { ...object.metadata, annotations: {} };
        return [key, object.kind === 'PersistentVolumeClaim' ? { ...object, metadata } : object];
      });
      return { ...observed, live: new Map(live as [string, typeof observed.object][]) };
    },
  ],
];

test.each(STAGES)(
  '600 members that %s: the status passes the schema and its messages are short',
  (_, stage) => {
    const observed = stage();
    const { status } = plan(observed, NOW);
    const parsed = parseManifest('MemoryCluster', { ...observed.object, status });
    expect(parsed.ok && parsed.value.status?.observedGeneration).toBe(1);
    const lengths = status.conditions.map(({ message }) => message.length);
    expect(Math.max(...lengths)).toBeLessThanOrEqual(1000);
  },
  60_000,
);
