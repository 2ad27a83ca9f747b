/**
 * Stores a keyspace as a backup part without a temporary file. A store needs the size in advance, so the keyspace is
 * scanned twice: the first scan only counts bytes.
 */
import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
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
/** The first scan of a tier can take an hour, so it lets the process handle signals after this many bytes. */
const YIELD_BYTES = 16 << 20;

export interface WrittenPart extends Pick<Part, 'sizeBytes' | 'sha256' | 'records' | 'digest'> {
  readonly statistics: SnapshotStatistics;
}

/**
 * A keyspace with a tier must be frozen, so that both scans yield the same bytes.
 * @param onCounted is called during the first scan with the size so far.
 */
export async function writePart(
  store: Store,
  object: string,
  keyspace: Keyspace,
  head: SnapshotHead,
  onCounted?: (sizeBytes: number) => void,
): Promise<WrittenPart> {
  let sizeBytes = 0;
  const counter = beginScan(keyspace, head, (bytes) => {
    sizeBytes += bytes.length;
  });
  for (let yieldedAtBytes = 0; !counter.step(RECORDS_PER_STEP);) {
    if (sizeBytes - yieldedAtBytes < YIELD_BYTES) continue;
    yieldedAtBytes = sizeBytes;
    onCounted?.(sizeBytes);
    await setImmediate();
  }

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
