/**
 * Finds a key that occurs in more than one RDB file. The files of a cluster's shards share no keys. Two dumps of one
 * server do, and a restore cannot determine which value is correct.
 *
 * To bound memory, the search reads the files several times. The first read counts the keys in each slot, which is
 * enough if no two files have keys in the same slot. Further reads compare hashes of the keys in the shared slots, a
 * bounded number at a time, and then the keys whose hashes are equal.
 */
import { NULL_VISITOR } from '#backup/convert/null-visitor.ts';
import type { ByteRange } from '#base/byte-range.ts';
import { latin1 } from '#base/bytes.ts';
import { DATABASE_COUNT, clientNameOf, TABLE_COUNT, tableOf } from '#storage/keyspace/databases.ts';
import { xxh32 } from '#storage/snapshot/checksum.ts';
import type { PartSource } from './export-plan.ts';
import { readRdb } from './rdb.ts';

/** 32 MiB of hashes. */
const KEYS_PER_PASS = 4 << 20;
/** Far more than the hashes that collide by chance in one pass. */
const MAX_SUSPECTS = 1000;

export interface SharedKey {
  /** One character for each byte. */
  readonly key: string;
  /** Indexes of two files that hold the key. */
  readonly files: readonly [number, number];
}

/** Returns null if every key is in one file only. */
export async function findSharedKey(
  files: readonly PartSource[],
  keysPerPass = KEYS_PER_PASS,
): Promise<SharedKey | null> {
  if (files.length < 2) return null;
  const counts = new Float64Array(TABLE_COUNT);
  const firstFile = new Int32Array(TABLE_COUNT);
  const isShared = new Uint8Array(TABLE_COUNT);
  await forEachKey(files, (key, file) => {
    const table = tableOf(key.bytes, key.start, key.end);
    if (counts[table]++ === 0) firstFile[table] = file;
    else if (firstFile[table] !== file) isShared[table] = 1;
  });
  const total = counts.reduce((sum, count, table) => sum + count * isShared[table], 0);
  const passes = Math.ceil(total / keysPerPass);
  // The spare entries absorb the uneven spread of the hashes over the passes.
  let hashes = new Float64Array(Math.ceil(Math.min(total, keysPerPass) * 1.01));
  for (let pass = 0; pass < passes; pass++) {
    let count = 0;
    await forEachKey(files, (key) => {
      if (isShared[tableOf(key.bytes, key.start, key.end)] === 0) return;
      const hash = hashOf(key);
      if (hash % passes !== pass) return;
      if (count === hashes.length) hashes = doubled(hashes);
      hashes[count++] = hash;
    });
    const suspects = repeated(hashes.subarray(0, count).sort());
    const found = suspects.size === 0 ? null : await confirm(files, suspects);
    if (found !== null) return found;
  }
  return null;
}

async function confirm(
  files: readonly PartSource[],
  suspects: ReadonlySet<number>,
): Promise<SharedKey | null> {
  const seenIn = new Map<string, number>();
  let found: SharedKey | null = null;
  await forEachKey(files, (key, file) => {
    if (found !== null || !suspects.has(hashOf(key))) return;
    const name = latin1(key.bytes, key.start, key.end);
    const earlier = seenIn.get(name);
    if (earlier === undefined) seenIn.set(name, file);
    else found = { key: clientNameOf(name) ?? name, files: [earlier, file] };
  });
  return found;
}

async function forEachKey(
  files: readonly PartSource[],
  visit: (key: ByteRange, file: number) => void,
): Promise<void> {
  for (const [file, open] of files.entries()) {
    const visitor: typeof NULL_VISITOR = {
      ...NULL_VISITOR,
      addString(_head, key) {
        visit(key, file);
        return true;
      },
      begin(head, key, size) {
        visit(key, file);
        return NULL_VISITOR.begin(head, key, size);
      },
    };
    await readRdb(open(), { open: () => visitor, databases: DATABASE_COUNT, nowMs: 0 });
  }
}

/** Returns a 53-bit hash. */
function hashOf({ view, start, end }: ByteRange): number {
  return (xxh32(view, start, end, 1) >>> 11) * 2 ** 32 + (xxh32(view, start, end, 2) >>> 0);
}

function doubled(values: Float64Array): Float64Array<ArrayBuffer> {
  const larger = new Float64Array(values.length * 2);
  larger.set(values);
  return larger;
}

function repeated(sorted: Float64Array): ReadonlySet<number> {
  const found = new Set<number>();
  for (let at = 1; at < sorted.length && found.size < MAX_SUSPECTS; at++) {
    if (sorted[at] === sorted[at - 1]) found.add(sorted[at]);
  }
  return found;
}
