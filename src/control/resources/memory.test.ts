import { assert, integer, property } from 'fast-check';
import { expect, test } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { addressUnitFor, maxDataBytes, unitGrowth } from '#protocol/config/address-unit.ts';
import {
  dataResources,
  MIN_DATA_MEMORY_BYTES,
  LOG_BUDGET_BYTES,
  logResources,
  planMemory,
  smallestStorageBytes,
} from './memory.ts';

const MIB = 2 ** 20;
const GIB = 2 ** 30;
const TYPES = { 'db.t4g.small': { cpu: '250m', memory: '1400Mi' } };

function spec(of: object): MemoryClusterSpec {
  const object = {
    apiVersion: API_VERSION,
    kind: 'MemoryCluster',
    metadata: { name: 'a' },
    spec: of,
  };
  const parsed = parseManifest('MemoryCluster', object);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return parsed.value.spec;
}

test('without resources a data member gets 100m and 512Mi, a log member 50m and 192Mi', () => {
  expect(dataResources(spec({}), TYPES)).toEqual({
    requests: { cpu: '100m', memory: '512Mi' },
    limits: { memory: '512Mi' },
  });
  expect(logResources(spec({}))).toEqual({
    requests: { cpu: '50m', memory: '192Mi' },
    limits: { memory: '192Mi' },
  });
});

test('resources override the node type, and the memory request equals the limit', () => {
  expect(dataResources(spec({ nodeType: 'db.t4g.small' }), TYPES)).toMatchObject({
    limits: { memory: '1400Mi' },
  });
  const given = { requests: { cpu: 2, memory: '1Gi' }, limits: { memory: '4Gi' } };
  expect(dataResources(spec({ nodeType: 'db.t4g.small', resources: given }), TYPES)).toEqual({
    requests: { cpu: '2', memory: '4Gi' },
    limits: { memory: '4Gi' },
  });
});

test('an unknown node type and too little memory are refused with their reason', () => {
  expect(dataResources(spec({ nodeType: 'db.x' }), TYPES)).toEqual({
    refused: 'NodeTypeUnknown',
    message: 'nodeType db.x is not one of: db.t4g.small',
  });
  const tiny = { limits: { memory: '100Mi' } };
  expect(dataResources(spec({ resources: tiny }), TYPES)).toEqual({
    refused: 'MemoryTooSmall',
    message: 'limits.memory 100Mi is less than 320Mi',
  });
  expect(
    logResources(spec({ transactionLog: { resources: { limits: { memory: '64Mi' } } } })),
  ).toEqual({
    refused: 'MemoryTooSmall',
    message: 'limits.memory 64Mi is less than 128Mi',
  });
});

test('a 512Mi limit gives 192Mi for data, which fits the default volume', () => {
  expect(planMemory(512 * MIB, GIB)).toEqual({
    maxmemoryBytes: 192 * MIB,
    maxResidentBytes: 0,
    oldSpaceMib: 320,
    storageFits: true,
    wantedMaxmemoryBytes: 192 * MIB,
    wantedStorageBytes: 2 * 192 * MIB + LOG_BUDGET_BYTES,
  });
});

test('a volume that is too small lowers maxmemory until two snapshots and the log fit', () => {
  const plan = planMemory(16 * GIB, 2 * GIB);
  expect(plan.storageFits).toBe(false);
  expect(2 * plan.maxmemoryBytes + LOG_BUDGET_BYTES).toBeLessThanOrEqual(2 * GIB);
});

test.for([
  [36, 24.16, 8],
  [41, 27, 8],
  [50, 27, 8],
  [51, 34.28, 16],
  [88, 59, 16],
  [136, 59, 16],
  [137, 92.33, 32],
  [183, 123, 32],
  [512, 123, 32],
])('a limit of %d GiB gives a maxmemory of %d GiB with the %d-byte unit', ([limit, data, unit]) => {
  const { maxmemoryBytes } = planMemory(limit * GIB, 1000 * GIB);
  expect(maxmemoryBytes / GIB).toBeCloseTo(data, 2);
  expect(addressUnitFor(maxmemoryBytes)).toBe(unit);
});

test('above 27 GiB, a volume must hold three times maxmemory', () => {
  const plans = [54, 54.5, 102, 102.5, 276, 276.5, 369.5].map((gib) =>
    planMemory(200 * GIB, gib * GIB),
  );
  expect(plans.map(({ maxmemoryBytes }) => maxmemoryBytes / GIB)).toEqual([
    26.75, 27, 27, 34, 59, 92, 123,
  ]);
  expect(plans.map(({ storageFits }) => storageFits).lastIndexOf(false)).toBe(0);
  expect(plans.map(({ wantedStorageBytes }) => wantedStorageBytes / GIB)).toEqual(
    plans.map(() => 369.5),
  );
});

test('the data of a full shard still fits after more memory or storage has widened the unit', async () => {
  const gibibytes = integer({ min: 1, max: 400 }).map((count) => count * GIB);
  await assert(
    property(gibibytes, gibibytes, gibibytes, gibibytes, (a, b, c, d) => {
      const [before, after] = [Math.min, Math.max].map(
        (pick) => planMemory(pick(a, b), pick(c, d)).maxmemoryBytes,
      );
      const [from, to] = [before, after].map(addressUnitFor);
      expect(before * unitGrowth(from, to)).toBeLessThanOrEqual(after);
      expect(after).toBeLessThanOrEqual(maxDataBytes(to));
    }),
    { numRuns: 1000 },
  );
});

test('the smaller volume of data and log members counts', () => {
  const size = { storage: { size: '4Gi' }, transactionLog: { storage: { size: '1Gi' } } };
  expect(smallestStorageBytes(spec(size))).toBe(GIB);
  expect(smallestStorageBytes(spec({ storage: { size: '4Gi' } }))).toBe(4 * GIB);
});

test('maxmemory and the rest of the process always stay below the limit', async () => {
  const limits = integer({ min: MIN_DATA_MEMORY_BYTES, max: 512 * GIB });
  const storage = integer({ min: 64 * MIB, max: 4096 * GIB });
  await assert(
    property(limits, storage, (limitBytes, storageBytes) => {
      const { maxmemoryBytes } = planMemory(limitBytes, storageBytes);
      expect(maxmemoryBytes).toBeGreaterThanOrEqual(MIB);
      expect(maxmemoryBytes % MIB).toBe(0);
      expect(maxmemoryBytes + 256 * MIB).toBeLessThanOrEqual(limitBytes);
      expect(2 * maxmemoryBytes).toBeLessThanOrEqual(Math.max(storageBytes, 2 * MIB));
    }),
  );
});
