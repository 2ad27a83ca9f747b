/** Tests clusters whose memory limit allows more than 27 GiB of data. */
import { expect, test } from 'vitest';
import { viewCluster } from './cluster-view.ts';
import type { Observed } from './observed.ts';
import { plan } from './plan.ts';
import {
  changed,
  created,
  NOW,
  plannedChanges,
  reasonOf,
  serving,
  withMember,
  withPlaceholders,
} from './testing/observations.ts';

const MIB = 2 ** 20;
const GIB = 2 ** 30;
const MAXMEMORY_OF_52_GIB = 35_798 * MIB;

function sized(memory: string, size: string, more: object = {}): object {
  return { resources: { limits: { memory } }, storage: { size }, ...more };
}

function asking(base: Observed, spec: object): Observed {
  const { cluster, object } = created({ spec, generation: 2 });
  return withPlaceholders({ ...base, cluster, object });
}

function maxmemoryOf(observed: Observed): number | undefined {
  return viewCluster(observed, NOW)?.memory.maxmemoryBytes;
}

test('volumes that hold 27 GiB still fit a larger limit, and the condition names the size for more', () => {
  const result = plan(serving({ spec: sized('52Gi', '55Gi') }), NOW);
  expect(result.status.effective?.maxmemoryBytes).toBe(27 * GIB);
  expect(result.status.conditions.find(({ type }) => type === 'StorageFits')).toMatchObject({
    status: 'True',
    message:
      'the volumes are large enough for a maxmemory of 27648Mi; volumes of 107906Mi would raise it to 35798Mi',
  });
});

test('a maxmemory above 27 GiB restarts the members with a wider address unit', () => {
  const base = serving({ spec: sized('50Gi', '200Gi') });
  expect(maxmemoryOf(base)).toBe(27 * GIB);
  const asked = asking(base, sized('52Gi', '200Gi'));
  const raised = plan(asked, NOW);
  expect(maxmemoryOf(asked)).toBe(MAXMEMORY_OF_52_GIB);
  expect(plannedChanges(raised)).toEqual([
    'apply StatefulSet shop-0001-002',
    'restart-pod shop-0001-002-0',
  ]);
  expect(JSON.stringify(raised.actions)).toContain('{"name":"HOLDFAST_ADDRESS_UNIT","value":"16"}');
});

test('a cache may shrink to a narrower address unit only if its data fits', () => {
  const cache = { parameters: { 'maxmemory-policy': 'allkeys-lru' } };
  const base = serving({ spec: sized('80Gi', '200Gi', cache) });
  const accepted = (memory: string, usedGib: number): string => {
    const full = changed(base, 'shop-0001-001', { memoryBytes: usedGib * GIB });
    const asked = withMember(asking(base, sized(memory, '200Gi', cache)), full);
    const settings = base.settings && { ...base.settings, ...cache };
    return reasonOf(plan({ ...asked, settings }, NOW).status, 'Accepted');
  };
  expect(accepted('70Gi', 53)).toBe('Accepted');
  expect(accepted('50Gi', 35)).toBe('DataTooLarge');
  expect(accepted('50Gi', 21)).toBe('Accepted');
});
