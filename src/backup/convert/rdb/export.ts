/**
 * Exports a backup as an RDB file in two passes: one computes the size and header, and one writes (see export-plan.ts).
 */
import { ByteWriter, fromLatin1 } from '#base/bytes.ts';
import type { Library } from '#storage/keyspace/libraries.ts';
import { Crc64 } from '#storage/rdb/crc64.ts';
import { writeLength } from '#storage/rdb/lengths.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import type { ExportedPart, RdbPlan, RdbVersion } from './export-plan.ts';
import { OPCODE } from './opcodes.ts';
import { RdbRecordWriter } from './record-writer.ts';

/** The size of the end opcode and the checksum. */
const END_BYTES = 9;

/**
 * Reads all parts and returns the plan of the file. Rejects with SnapshotCorruptError if a part is corrupt, or with the
 * error of a source.
 */
export async function planRdb(
  parts: readonly ExportedPart[],
  version: RdbVersion,
): Promise<RdbPlan> {
  const records = new RdbRecordWriter(version, null);
  const libraries = new Map<string, Library>();
  let sizeBytes = END_BYTES;
  for await (const piece of readParts(parts, records, libraries)) sizeBytes += piece.length;
  const databases = records.keys.map((keys, physicalDb) => ({
    number: records.databaseIn[physicalDb],
    keys,
    expiring: records.expiring[physicalDb],
  }));
  const plan = {
    version,
    databases: databases.filter(({ keys }) => keys > 0).sort((a, b) => a.number - b.number),
    libraries,
    hashesWithoutTimes: records.hashesWithoutTimes,
    unportableStreams: records.unportableStreams,
    databaseIn: records.databaseIn,
  };
  return { ...plan, sizeBytes: sizeBytes + encodeHeader(plan).length };
}

/** Yields the file in chunks. Each chunk is valid until the next one is requested. */
export async function* writeRdb(
  parts: readonly ExportedPart[],
  plan: RdbPlan,
): AsyncGenerator<Uint8Array> {
  const crc = new Crc64();
  const first = encodeHeader(plan);
  crc.add(first, 0, first.length);
  yield first;
  const records = new RdbRecordWriter(plan.version, plan.databaseIn);
  for await (const piece of readParts(parts, records, new Map())) {
    crc.add(piece, 0, piece.length);
    yield piece;
  }
  const end = new ByteWriter();
  end.uint8(OPCODE.end);
  crc.add(end.bytes, 0, 1);
  end.uint32(crc.low >>> 0);
  end.uint32(crc.high >>> 0);
  yield end.copy();
}

/** Yields the records of all parts in RDB format and collects their function libraries. */
async function* readParts(
  parts: readonly ExportedPart[],
  records: RdbRecordWriter,
  libraries: Map<string, Library>,
): AsyncGenerator<Uint8Array> {
  for (const { open, slots } of parts) {
    const reader = new SnapshotReader(null, records).onlySlots(slots);
    records.nowMs = () => reader.head?.shardTimeMs ?? 0;
    for await (const bytes of open()) {
      reader.push(bytes);
      yield* records.take();
    }
    reader.end();
    for (const library of reader.head?.libraries.values() ?? []) {
      libraries.set(library.name, library);
    }
  }
}

/**
 * Returns the file header: the version, the function libraries, and key counts that let a server presize its tables.
 */
function encodeHeader({
  version,
  libraries,
  databases,
}: Pick<RdbPlan, 'version' | 'libraries' | 'databases'>): Uint8Array {
  const out = new ByteWriter();
  out.raw(fromLatin1(`REDIS${String(version).padStart(4, '0')}`));
  for (const { source } of libraries.values()) {
    out.uint8(OPCODE.function);
    writeLength(out, source.length);
    out.raw(source);
  }
  for (const { number, keys, expiring } of databases) {
    out.uint8(OPCODE.selectDatabase);
    writeLength(out, number);
    out.uint8(OPCODE.resizeDatabase);
    writeLength(out, keys);
    writeLength(out, expiring);
  }
  return out.copy();
}
