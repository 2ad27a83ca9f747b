/** Lists the samples for the rules of `spec.changeCaptures`. */
import type { RuleSample, Spec } from './valid-samples.ts';

const NEEDS_SYNC = { refusedBy: 'S26 CaptureNeedsSync', field: 'spec.changeCaptures' };
const IMMUTABLE = { refusedBy: 'S26 PartitionsImmutable', field: 'spec.changeCaptures' };
const VALID = { refusedBy: null };
const ORDERS: Spec = { changeCaptures: [{ name: 'orders' }] };

export const CAPTURE_SAMPLES: readonly RuleSample[] = [
  { title: 'a capture', spec: ORDERS, ...VALID },
  {
    title: 'a capture with async durability',
    spec: { ...ORDERS, durability: 'async' },
    ...NEEDS_SYNC,
  },
  {
    title: 'no capture with async durability',
    spec: { changeCaptures: [], durability: 'async' },
    ...VALID,
  },
  { title: 'an added capture', previous: { numShards: 1 }, spec: ORDERS, ...VALID },
  { title: 'a removed capture', previous: ORDERS, spec: { numShards: 1 }, ...VALID },
  {
    title: 'more partitions',
    previous: ORDERS,
    spec: { changeCaptures: [{ name: 'users' }, { name: 'orders', partitions: 2 }] },
    ...IMMUTABLE,
  },
  {
    title: 'more partitions under another name',
    previous: ORDERS,
    spec: { changeCaptures: [{ name: 'orders-2', partitions: 2 }] },
    ...VALID,
  },
].map((sample) => ({ ...sample, kind: 'MemoryCluster' }));
