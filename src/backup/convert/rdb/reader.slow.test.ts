import { expect, test } from 'vitest';
import { loadRdb, RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { seeds } from '#base/testing/seeds.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { readPayload } from '#storage/rdb/payload.ts';
import { drawSamples } from '#storage/rdb/testing/forms.ts';

test('every encoding of every type loads the same value as RESTORE, with any chunk size', () => {
  for (const seed of seeds(20)) {
    const random = new Prng(seed);
    const expected = new Driver('replica');
    const { keyspace } = expected;
    const file = new RdbFile(11).op(254, 0);
    for (const [i, sample] of drawSamples(random).entries()) {
      const expiresAtMs = random.chance(0.3) ? 2_000_000 + i : 0;
      if (expiresAtMs !== 0) file.expiry(expiresAtMs);
      file.value(`key ${i}`, sample);
      const name = fromLatin1(`key ${i}`);
      readPayload(sample.payload, 0, sample.payload.length, keyspace.newValue);
      keyspace.newValue.putAt(name, 0, name.length, expiresAtMs);
    }
    const bytes = file.end();
    const most = [1, 7, 300, 100_000][seed % 4];
    const { driver, content } = loadRdb(bytes, { pieceBytes: () => 1 + random.below(most) });
    expect({ seed, all: driver.describeAll() }).toEqual({ seed, all: expected.describeAll() });
    expect(driver.keyspace.digest()).toBe(keyspace.digest());
    expect(content.records).toBe(keyspace.size);
    expect(content.sizeBytes).toBe(bytes.length);
  }
});
