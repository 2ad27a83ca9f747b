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

test('an offer of 0.2.0, which ends after the scripts, is not a scale-in', () => {
  const bytes = encodeFrame({ ...OFFER, isScaleIn: true }).slice(0, -9);
  expect(decodeFrame(bytes)).toEqual({ ...OFFER, isScaleIn: false, indexBytes: 0 });
});

test('`prepare` carries the index memory, which is 0 in a frame of 0.2.0', () => {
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
  expect(decodeFrame(bytes.slice(0, -8))).toEqual({ ...prepare, indexBytes: 0 });
});
