/** Tests snapshot files that contain a value type which this module knows only through the type's declaration. */
import { expect, onTestFinished, test } from 'vitest';
import { exportRdb } from '#backup/convert/testing/rdb-file.ts';
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, fromLatin1 } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import {
  addLabels,
  LABELS_TYPE,
  registerLabelsType,
} from '#storage/keyspace/testing/example-type.ts';
import { FileWriter } from '#storage/snapshot/file-writer.ts';
import { RecordFiler } from '#storage/snapshot/record-filer.ts';
import { FileMaker, fileOf, HEAD, load } from '#storage/snapshot/testing/file.ts';

function primaryWithLabels(): Driver {
  const driver = new Driver('primary');
  addLabels(driver.keyspace, 'small', 'a', 3);
  addLabels(driver.keyspace, 'large', 'a', 2000);
  driver.setExpiry('large', 2_000_000);
  return driver;
}

function rangeOf(text: string): ByteRange {
  const bytes = fromLatin1(text);
  const range = new ByteRange();
  range.set(bytes, viewOf(bytes), 0, bytes.length);
  return range;
}

test('a snapshot contains an extended type as it was when the scan began', () => {
  onTestFinished(registerLabelsType());
  const { keyspace } = primaryWithLabels();
  const before = keyspace.digest();
  const maker = new FileMaker();
  maker.writer.begin(keyspace);
  for (let step = 0; !maker.writer.step(100); step++) {
    for (const key of ['small', 'large']) addLabels(keyspace, key, `step ${step} `, 1);
  }
  const { driver, digest } = load(maker.bytes);
  expect(keyspace.digest()).not.toBe(before);
  expect(digest).toBe(before);
  expect(driver.keyspace.digest()).toBe(before);
});

test('a version without the type refuses the snapshot', () => {
  const unregister = registerLabelsType();
  onTestFinished(unregister);
  const file = fileOf(primaryWithLabels().keyspace);
  unregister();
  expect(() => load(file)).toThrow('extended type 127 requires a newer version of Holdfast');
});

test.each([3, 1000, 2000])('the record filer writes an extended type with %i elements', (size) => {
  onTestFinished(registerLabelsType());
  const out = new ByteWriter();
  const file = new FileWriter(HEAD, (bytes) => out.raw(bytes));
  const filer = new RecordFiler(() => file);
  filer.begin(
    { type: LABELS_TYPE, encoding: 0, expiresAtMs: 0, accessedAt24: 0 },
    rangeOf('k'),
    size,
  );
  for (let i = 0; i < size; i++) filer.addPart(rangeOf(`a long label ${i}`));
  filer.end();
  file.finish();
  const { keyspace } = new Driver('primary');
  addLabels(keyspace, 'k', 'a long label ', size);
  expect(load(out.copy()).driver.keyspace.digest()).toBe(keyspace.digest());
});

test('RDB export names a key whose type has no RDB form', async () => {
  onTestFinished(registerLabelsType());
  const { keyspace } = new Driver('primary');
  addLabels(keyspace, 'k', 'a', 3);
  await expect(exportRdb(keyspace, 11)).rejects.toThrow(
    'cannot export key "k": the RDB format does not support type labels',
  );
});
