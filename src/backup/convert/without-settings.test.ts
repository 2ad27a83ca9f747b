import { expect, test } from 'vitest';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { fileOf, HEAD } from '#storage/snapshot/testing/file.ts';
import { withoutSettings } from './without-settings.ts';

const driver = new Driver('primary');
for (let i = 0; i < 300; i++) driver.set(`key ${i}`, 'v'.repeat(1000));
const head = { ...HEAD, formatLevel: 4, settings: new Uint8Array(100_000).fill(7) };
const file = fileOf(driver.keyspace, head);

async function filtered(source: Uint8Array, pieceBytes: number): Promise<Buffer> {
  // oxlint-disable-next-line require-await -- the filter takes an asynchronous source
  async function* pieces(): AsyncIterable<Uint8Array> {
    for (let at = 0; at < source.length; at += pieceBytes) {
      yield source.subarray(at, at + pieceBytes);
    }
  }
  const { sizeBytes, bytes } = await withoutSettings({ sizeBytes: source.length, bytes: pieces() });
  const result = Buffer.concat(await Array.fromAsync(bytes, (chunk) => chunk.slice()));
  expect(result).toHaveLength(sizeBytes);
  return result;
}

test.each([97, 65_536, 1 << 20])(
  'the result equals the file that a member without settings writes, with chunks of %i bytes',
  async (pieceBytes) => {
    const expected = fileOf(driver.keyspace, { ...head, settings: new Uint8Array(0) });
    expect((await filtered(file, pieceBytes)).equals(expected)).toBe(true);
  },
);

test('a damaged file is refused and gets no valid checksums', async () => {
  const flipped = file.slice();
  flipped[200_000] ^= 1;
  const longer = Buffer.concat([file, Buffer.of(0)]);
  for (const damaged of [flipped, longer, file.subarray(0, -1), file.subarray(0, 50)]) {
    await expect(filtered(damaged, 65_536)).rejects.toMatchObject({ code: 'SNAPSHOT_CORRUPT' });
  }
});
