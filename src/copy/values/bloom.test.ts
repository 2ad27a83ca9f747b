import { expect, test } from 'vitest';
import { latin1 } from '#base/bytes.ts';
import type { KeyAccess } from '#copy/client/client.ts';
import { encodeHeader, type Layer, newHeader, withNextLayer } from '#storage/data/bloom/header.ts';
import { BLOOM_FILTER } from './bloom.ts';

const HEADER = withNextLayer(newHeader(100, 0.01, 2, true));
const [FIRST, LAST] = HEADER.layers;

/** Returns a server whose filter has this change in its last layer, and no chunks. */
function serverWith(change: Partial<Layer>): KeyAccess {
  const header = encodeHeader({ ...HEADER, layers: [FIRST, { ...LAST, ...change }] });
  const replies = [
    ['1', latin1(header, 0, header.length)],
    ['0', ''],
  ];
  return ((_: string, iterator: number) => Promise.resolve(replies[iterator])) as KeyAccess;
}

test.each([
  [{ bitsPerItem: LAST.bitsPerItem * (1 + Number.EPSILON) }, true],
  [{ errorRate: 0.1 }, false],
  [{ hashes: 1 }, false],
  [{ items: 1 }, false],
  [{ capacity: 1 }, false],
])('a filter whose layer has %j is equal: %s', async (change, isEqual) => {
  const difference = await BLOOM_FILTER.difference({
    source: serverWith({}),
    target: serverWith(change),
    sizeBytes: 0,
    graceMs: 0,
    checkLength: () => Promise.resolve(),
    findHiddenExpiry: () => Promise.resolve(null),
  });
  expect(difference === null).toBe(isEqual);
});
