/** Test helpers that write and load snapshot files in memory. */
import { utf8 } from '#base/bytes.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { testTier } from '#storage/keyspace/testing/memory-file.ts';
import type { SnapshotHead } from '#storage/snapshot/format.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { SnapshotWriter } from '#storage/snapshot/writer.ts';

export const HEAD: SnapshotHead = {
  clusterId: 'c-1',
  shard: 'shard-0',
  index: 4_294_967_300,
  term: 7,
  configIndex: 3,
  membership: { voters: ['a', 'b', 'c'], learners: ['d'] },
  shardTimeMs: 1_764_000_000_123,
  settings: utf8('{"revision":1}'),
  ownership: new Uint8Array(0),
  formatLevel: 0,
  migrations: new Uint8Array(0),
  libraries: NO_LIBRARIES,
};

/** Collects the output of a snapshot writer. */
export class FileMaker {
  readonly writer: SnapshotWriter;
  readonly #parts: Uint8Array[] = [];

  constructor(head: SnapshotHead = HEAD) {
    this.writer = new SnapshotWriter(head, (bytes) => {
      this.#parts.push(bytes.slice());
    });
  }

  /** The bytes emitted so far. */
  get bytes(): Uint8Array {
    const all = new Uint8Array(this.#parts.reduce((sum, part) => sum + part.length, 0));
    let at = 0;
    for (const part of this.#parts) {
      all.set(part, at);
      at += part.length;
    }
    return all;
  }
}

/** Returns a snapshot of the keyspace, written without concurrent changes. */
export function fileOf(keyspace: Keyspace, head: SnapshotHead = HEAD): Uint8Array {
  const maker = new FileMaker(head);
  maker.writer.begin(keyspace);
  while (!maker.writer.step(100));
  return maker.bytes;
}

/** Loads the file into a new replica, and returns it with the file's record count and digest. */
export function load(
  file: Uint8Array,
  hashSeed: readonly [number, number] = [5, 6],
  tier = testTier(),
): { driver: Driver; records: number; digest: string } {
  const driver = new Driver('replica', hashSeed, tier);
  const reader = new SnapshotReader(driver.keyspace);
  for (let at = 0; at < file.length; at += 50_000) reader.push(file.subarray(at, at + 50_000));
  return { driver, ...reader.end() };
}
