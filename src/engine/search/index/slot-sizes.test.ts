// Compares the measured index memory of slots with the memory that real indexes report.
import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import { complete } from '#base/steps.ts';
import { SEED } from '#base/testing/seeds.ts';
import { IndexHarness, vectorOf } from '#engine/search/testing/index-harness.ts';

const COUNT = 2000;
const LAST_SLOT = SLOT_COUNT - 1;
const VECTOR = 'VECTOR HNSW 8 TYPE FLOAT32 DIM 32 DISTANCE_METRIC L2 EF_CONSTRUCTION 8';

type Write = (harness: IndexHarness, key: string, prng: Prng) => void;

const words = (prng: Prng, vocabulary: number) =>
  Array.from({ length: 12 }, () => `w${prng.below(vocabulary)}`);
const elements = (prng: Prng) => Array.from({ length: 32 }, () => prng.below(1000));

const CASES: [string, string, Write][] = [
  ['unique tags', 'SCHEMA f TAG', (h, key, p) => h.put(key, { f: words(p, 1e9).join() })],
  ['shared tags', 'SCHEMA f TAG', (h, key, p) => h.put(key, { f: words(p, 50).join() })],
  ['text', 'SCHEMA f TEXT', (h, key, p) => h.put(key, { f: words(p, 5000).join(' ') })],
  ['numbers', 'SCHEMA f NUMERIC SORTABLE', (h, key, p) => h.put(key, { f: p.below(1e6) })],
  ['vectors', `SCHEMA f ${VECTOR}`, (h, key, p) => h.put(key, { f: vectorOf(...elements(p)) })],
  [
    'several vectors',
    `ON JSON SCHEMA $.f[*] AS f ${VECTOR}`,
    (h, key, p) => h.putJson(key, { f: [elements(p), elements(p)] }),
  ],
];

function settle(harness: IndexHarness): void {
  harness.commit();
  while (harness.indexes.work());
}

/** Indexes the generated documents whose slot is at most `last`. */
function indexOf(schema: string, write: Write, last: number): IndexHarness {
  const harness = new IndexHarness(schema);
  for (let n = 0; n < COUNT; n++) {
    const key = `key:${n}`;
    if (slotOfKey(fromLatin1(key), 0, key.length) <= last) write(harness, key, new Prng(SEED + n));
  }
  settle(harness);
  return harness;
}

function measure({ indexes }: IndexHarness, last: number, shared: 'divided' | 'whole') {
  let bytes = 0;
  const add = (_: number, more: number) => (bytes += more);
  const isComplete = complete(indexes.measureSlots({ first: 0, last, shared, add }));
  return { bytes, isComplete };
}

test.each(CASES)(
  `the sizes of slots predict the memory of an index of %s (SEED=${SEED})`,
  (_, schema, write) => {
    const source = indexOf(schema, write, LAST_SLOT);
    const all = measure(source, LAST_SLOT, 'divided');
    expect(all.isComplete).toBe(true);
    const last = 6000 + new Prng(SEED).below(4000);
    const ratios = [
      all.bytes / source.indexes.memoryBytes,
      measure(source, last, 'whole').bytes / indexOf(schema, write, last).indexes.memoryBytes,
    ];
    for (const ratio of ratios) {
      expect(ratio).toBeGreaterThan(0.9);
      expect(ratio).toBeLessThan(1.15);
    }
  },
);

test('a measurement is incomplete until the index is built', () => {
  const [[, schema, write]] = CASES;
  const harness = indexOf(schema, write, 1000);
  harness.recreate();
  expect(measure(harness, LAST_SLOT, 'whole').isComplete).toBe(false);
  settle(harness);
  expect(measure(harness, LAST_SLOT, 'whole').isComplete).toBe(true);
});
