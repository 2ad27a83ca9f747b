/**
 * Stores a keyspace as a backup part without a temporary file. A store needs the size in advance, so the keyspace is
 * scanned twice: the first scan only counts bytes.
 */
import { createHash } from 'node:crypto';
import type { Part } from '#protocol/backup/manifest.ts';
import { SnapshotStatistics } from '#backup/convert/statistics.ts';
import type { Store } from '#backup/store/store.ts';
import { ByteWriter } from '#base/bytes.ts';
import { countTransientBytes } from '#service/gc/collect.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { SnapshotHead } from '#storage/snapshot/format.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { SnapshotWriter } from '#storage/snapshot/writer.ts';

const RECORDS_PER_STEP = 2000;

export interface WrittenPart extends Pick<Part, 'sizeBytes' | 'sha256' | 'records' | 'digest'> {
  readonly statistics: SnapshotStatistics;
}

export async function writePart(
  store: Store,
  object: string,
  keyspace: Keyspace,
  head: SnapshotHead,
): Promise<WrittenPart> {
  let sizeBytes = 0;
  const counter = beginScan(keyspace, head, (bytes) => {
    sizeBytes += bytes.length;
  });
  while (!counter.step(RECORDS_PER_STEP));

  const statistics = new SnapshotStatistics();
  const reader = new SnapshotReader(null, null, statistics);
  const hash = createHash('sha256');
  // oxlint-disable-next-line require-await -- a store takes an asynchronous iterable
  async function* content(): AsyncIterable<Uint8Array> {
    const buffer = new ByteWriter();
    const writer = beginScan(keyspace, head, (bytes) => buffer.raw(bytes));
    for (let isComplete = false; !isComplete; buffer.clear()) {
      isComplete = writer.step(RECORDS_PER_STEP);
      if (buffer.length === 0) continue;
      reader.push(buffer.written);
      hash.update(buffer.written);
      yield buffer.copy();
      countTransientBytes(buffer.length);
    }
  }
  await store.create(object, sizeBytes, content());
  return { sizeBytes, sha256: hash.digest('hex'), ...reader.end(), statistics };
}

function beginScan(
  keyspace: Keyspace,
  head: SnapshotHead,
  emit: (bytes: Uint8Array) => void,
): SnapshotWriter {
  const writer = new SnapshotWriter(head, emit);
  keyspace.snapshotScan.resetCostEstimate();
  writer.begin(keyspace);
  return writer;
}
