/** Fuzzes the snapshot reader with damaged blocks that have correct checksums. */
import { expect, test } from 'vitest';
import { viewOf } from '#base/copy.ts';
import { SEED } from '#base/testing/seeds.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { BlockWriter } from '#storage/snapshot/block-writer.ts';
import {
  BLOCK_DATA,
  BLOCK_HEAD,
  BLOCK_TRAILER,
  SnapshotCorruptError,
} from '#storage/snapshot/format.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { fileOf } from '#storage/snapshot/testing/file.ts';
import { fuzz, mutated, OPTIONS } from './mutate.ts';
import { filledEngine } from './samples.ts';

/** The size of a file's magic number and version. A block header has the same size. */
const HEADER_BYTES = 12;

function payloadsOf(file: Uint8Array): Uint8Array[] {
  const payloads: Uint8Array[] = [];
  for (let at = HEADER_BYTES; at < file.length;) {
    const end = at + HEADER_BYTES + viewOf(file).getUint32(at, true);
    payloads.push(file.slice(at + HEADER_BYTES, end));
    at = end;
  }
  return payloads;
}

test(`a damaged snapshot is refused, or has the original content (SEED=${SEED})`, OPTIONS, () => {
  const original = filledEngine().keyspace;
  const file = fileOf(original);
  const { keyspace } = new Driver('replica');
  const read = (payloads: readonly Uint8Array[]): string => {
    keyspace.clear();
    const reader = new SnapshotReader(keyspace);
    reader.push(file.subarray(0, HEADER_BYTES));
    const out = new BlockWriter((bytes) => reader.push(bytes), BLOCK_DATA);
    out.head(payloads[0], BLOCK_HEAD);
    for (const payload of payloads.slice(1)) {
      if (payload === payloads.at(-1)) out.setKind(BLOCK_TRAILER);
      out.view(viewOf(payload), 0, payload.length);
      out.flush();
    }
    reader.end();
    return keyspace.digest();
  };
  expect(read(payloadsOf(file))).toBe(original.digest());
  fuzz(1500, (dice) => {
    const payloads = payloadsOf(file);
    const at = dice.chance(0.8) ? 1 : dice.below(payloads.length);
    payloads[at] = mutated(dice, payloads[at]);
    try {
      expect(read(payloads)).toBe(original.digest());
    } catch (error) {
      if (!(error instanceof SnapshotCorruptError)) throw error;
    }
  });
});
