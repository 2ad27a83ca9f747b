import { expect, test } from 'vitest';
import { RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { findSharedKey } from './duplicate-keys.ts';
import type { PartSource } from './export-plan.ts';

/** A file whose keys are all in one slot. */
function fileOf(first: number, last: number): PartSource {
  const file = new RdbFile();
  for (let i = first; i <= last; i++) file.set(`{a}${i}`, 'v');
  const bytes = file.end();
  // oxlint-disable-next-line require-await -- a source is asynchronous
  return async function* () {
    yield bytes;
  };
}

test.each([10, 10_000])('one shared key is found with %i keys per pass', async (keysPerPass) => {
  const distinct = [fileOf(1, 100), fileOf(101, 200)];
  expect(await findSharedKey(distinct, keysPerPass)).toBeNull();
  expect(await findSharedKey([...distinct, fileOf(200, 300)], keysPerPass)).toEqual({
    key: '{a}200',
    files: [1, 2],
  });
});
