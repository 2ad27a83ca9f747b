/** Builds RDB files byte by byte for tests, as other servers and old versions write them. */
import type { RdbContent } from '#backup/convert/rdb/content.ts';
import { planRdb, writeRdb } from '#backup/convert/rdb/export.ts';
import type { RdbVersion } from '#backup/convert/rdb/export-plan.ts';
import { OPCODE } from '#backup/convert/rdb/opcodes.ts';
import { RdbReader, type RdbTarget } from '#backup/convert/rdb/reader.ts';
import { ByteWriter, fromLatin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { LibraryMap } from '#storage/keyspace/libraries.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { isValkey } from '#storage/rdb/dialect.ts';
import { writeInteger64, writeLength } from '#storage/rdb/lengths.ts';
import type { Sample } from '#storage/rdb/testing/forms.ts';
import { sealed } from '#storage/rdb/testing/forms.ts';
import { fileOf, HEAD } from '#storage/snapshot/testing/file.ts';

/** The size of the version and checksum that follow the value in a DUMP payload. */
const VERSION_AND_CHECKSUM = 10;

export class RdbFile {
  readonly out = new ByteWriter();

  constructor(version = 11) {
    const name = isValkey(version) ? 'VALKEY' : 'REDIS';
    this.out.raw(fromLatin1(name + String(version).padStart(9 - name.length, '0')));
  }

  bytes(...bytes: number[]): this {
    this.out.raw(Uint8Array.from(bytes));
    return this;
  }

  /** Appends an opcode followed by lengths. */
  op(code: number, ...lengths: number[]): this {
    this.out.uint8(code);
    for (const length of lengths) writeLength(this.out, length);
    return this;
  }

  integer(value: bigint): this {
    writeInteger64(this.out, value);
    return this;
  }

  string(text: string): this {
    writeLength(this.out, text.length);
    this.out.raw(fromLatin1(text));
    return this;
  }

  expiry(atMs: number): this {
    this.out.uint8(OPCODE.expiryMs);
    this.out.bigInt64(BigInt(atMs));
    return this;
  }

  set(key: string, value: string): this {
    return this.bytes(0).string(key).string(value);
  }

  value(key: string, { payload }: Sample): this {
    this.bytes(payload[0]).string(key);
    this.out.raw(payload, 1, payload.length - VERSION_AND_CHECKSUM);
    return this;
  }

  /** Returns the complete file, with its end opcode and checksum. */
  end(): Uint8Array {
    this.out.uint8(OPCODE.end);
    return sealed(this.out.copy());
  }
}

export interface Loaded {
  readonly driver: Driver;
  readonly content: RdbContent;
}

interface LoadOptions extends Partial<Pick<RdbTarget, 'databases' | 'shifts'>> {
  /** Returns the size of the next chunk to pass to the reader. */
  readonly pieceBytes?: () => number;
}

/** Loads a file into a replica keyspace. */
export function loadRdb(
  file: Uint8Array,
  { pieceBytes = () => 50_000, databases = 16, shifts = false }: LoadOptions = {},
): Loaded {
  const driver = new Driver('replica');
  const { keyspace } = driver;
  const open = (libraries: LibraryMap) => {
    keyspace.libraries.load(libraries);
    return keyspace.load();
  };
  const reader = new RdbReader({ open, databases, shifts, nowMs: keyspace.nowMs });
  for (let at = 0; at < file.length;) {
    const to = at + pieceBytes();
    reader.push(file.slice(at, to));
    at = to;
  }
  return { driver, content: reader.end() };
}

/** Exports a keyspace as an RDB file. */
export async function exportRdb(keyspace: Keyspace, version: RdbVersion): Promise<Uint8Array> {
  const libraries = keyspace.libraries.all;
  const shardTimeMs = keyspace.nowMs;
  return await rdbOf(
    [fileOf(keyspace, { ...HEAD, shardTimeMs, formatLevel: 3, libraries })],
    version,
  );
}

/** Exports snapshot files as one RDB file and checks that it has the planned size. */
export async function rdbOf(
  snapshots: readonly Uint8Array[],
  version: RdbVersion,
): Promise<Uint8Array> {
  const parts = snapshots.map((bytes) => ({
    slots: [[0, 16_383] as const],
    async *open() {
      for (let at = 0; at < bytes.length; at += 100_000) {
        yield await Promise.resolve(bytes.subarray(at, at + 100_000));
      }
    },
  }));
  const plan = await planRdb(parts, version);
  const pieces: Uint8Array[] = [];
  for await (const piece of writeRdb(parts, plan)) pieces.push(piece.slice());
  const file = Buffer.concat(pieces);
  invariant(file.length === plan.sizeBytes, 'the file has the planned size');
  return file;
}
