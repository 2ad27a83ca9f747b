import { expect, test } from 'vitest';
import { decodeFrame, encodeFrame } from './frames.ts';

const OFFER = {
  type: 'offer',
  from: '0001',
  number: 7,
  first: 10,
  last: 19,
  epoch: 4,
  libraries: Uint8Array.of(1),
  scripts: Uint8Array.of(2, 3),
  indexBytes: 1000,
} as const;

test.each([true, false])('an offer carries isScaleIn=%s', (isScaleIn) => {
  expect(decodeFrame(encodeFrame({ ...OFFER, isScaleIn }))).toEqual({ ...OFFER, isScaleIn });
});

test('`prepare` carries the index memory', () => {
  const prepare = {
    type: 'prepare',
    from: '0001',
    number: 7,
    pieces: 3,
    keys: 20,
    digest: '',
    shardTimeMs: 1000,
    indexCatalog: Uint8Array.of(1),
    captures: '',
    indexBytes: 5 * 2 ** 32,
  } as const;
  const bytes = encodeFrame(prepare);
  expect(decodeFrame(bytes)).toEqual(prepare);
});
