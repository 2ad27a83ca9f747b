/**
 * Defines the snapshot file format that src/storage/snapshot/FORMAT.md specifies: its constants, the encoding of the
 * head (the first block, which has the snapshot's metadata), and the error for invalid files.
 */
import { ByteReader, ByteWriter, TruncatedError, utf8 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { FORMAT_LEVEL } from '#protocol/log/entry.ts';
import {
  decodeLibraries,
  encodeLibraries,
  type LibraryMap,
  NO_LIBRARIES,
} from '#storage/keyspace/libraries.ts';
import { CHUNK_BYTES } from '#storage/keyspace/record.ts';
import { FOLLOWING_LEVEL } from '#storage/following/state.ts';
import { CATALOG_LEVEL } from '#storage/keyspace/index-catalog.ts';
import { SCRIPTS_LEVEL } from '#storage/keyspace/stored-scripts.ts';

/** The newest readable version. A file is written in the oldest version that can represent its content. */
export const FORMAT_VERSION = FORMAT_LEVEL + 1;
export const MAGIC = utf8('HOLDSNAP');
/** Magic and format version. */
export const PREAMBLE_BYTES = 12;

/** Length, checksum and kind, then the payload. */
export const BLOCK_HEADER_BYTES = 12;
/** The maximum payload size of any block except the head. */
export const MAX_PAYLOAD_BYTES = 64 * 1024;
/** The maximum size of the head, which must hold settings with very many users. */
export const MAX_HEAD_BYTES = 64 * 1024 * 1024;
export const TRAILER_BYTES = 40;

/** Block kinds, in file order: one head, any number of data blocks, one trailer. */
export const BLOCK_HEAD = 1;
export const BLOCK_DATA = 2;
export const BLOCK_TRAILER = 3;

/** From version 2 on, this bit marks a head section or block that a reader may skip if it does not know the type. */
export const MAY_BE_SKIPPED = 0x8000;
/** A block with a part of a vector index's graph. */
export const BLOCK_GRAPH = MAY_BE_SKIPPED | 0x10;
/** The section with {@link SnapshotHead.ownership}. */
const SECTION_OWNERSHIP = 1;
/** The section with {@link SnapshotHead.formatLevel}. */
const SECTION_FORMAT_LEVEL = 2;
/** The section with {@link SnapshotHead.libraries}. */
const SECTION_LIBRARIES = 3;
/** The section with {@link SnapshotHead.migrations}. */
const SECTION_MIGRATIONS = 4;
/** The section with {@link SnapshotHead.scripts}. */
const SECTION_SCRIPTS = 5;
/** The section with {@link SnapshotHead.indexCatalog}. */
const SECTION_INDEX_CATALOG = 6;
/** The section with {@link SnapshotHead.following}. */
const SECTION_FOLLOWING = 7;

// The first byte of an op holds the op code, an expiry flag, the encoding and the value type.
/** A record with its entire value. */
export const OP_WHOLE = 0;
/** The start of a record whose value follows in parts. */
export const OP_OPEN = 1;
/** A part of such a value. */
export const OP_PART = 2;
/** Bytes of the long byte strings of the next op. */
export const OP_PIECE = 3;
export const OP_SHIFT = 6;
export const EXPIRES = 1 << 5;
export const ENCODING_SHIFT = 3;

/** A longer byte string is not stored in its op, but in the piece ops before it. */
export const MAX_INLINE_BYTES = CHUNK_BYTES;
/** The maximum number of elements in a part, whose count has two bytes. */
export const MAX_PART_ELEMENTS = 0xffff;

/** The log index and term of a new shard's initial snapshot. No member stores this entry; the log starts after it. */
export const INITIAL_SNAPSHOT_INDEX = 1;
export const INITIAL_SNAPSHOT_TERM = 1;

/** The metadata at the start of a snapshot file. */
export interface SnapshotHead {
  readonly clusterId: string;
  readonly shard: string;
  /** The index of the last log entry that the snapshot includes. */
  readonly index: number;
  readonly term: number;
  /** The index of the entry that set `membership`, or 0 for the initial membership. */
  readonly configIndex: number;
  readonly membership: { readonly voters: readonly string[]; readonly learners: readonly string[] };
  /** Milliseconds since the Unix epoch (rule W8 in docs/internals/write-path.md). */
  readonly shardTimeMs: number;
  /** The payload of the newest settings entry; empty when there was none. */
  readonly settings: Uint8Array;
  /** The payload of the newest ownership entry; empty when there was none. */
  readonly ownership: Uint8Array;
  /** The highest format level of the content if that is above 1, and otherwise 0. */
  readonly formatLevel: number;
  /** The shard's record of slot migrations. Requires format level 4. Empty if no slot was ever migrated. */
  readonly migrations: Uint8Array;
  /** The function libraries. Requires format level 3. */
  readonly libraries: LibraryMap;
  /** The scripts that SCRIPT LOAD has stored. Requires format level 6. May be absent if there are none. */
  readonly scripts?: LibraryMap;
  /** The catalog of search indexes, under the same conditions. */
  readonly indexCatalog?: LibraryMap;
  /** The records of the following state, under the same conditions. */
  readonly following?: LibraryMap;
}

/** Returns the format version of a file with this head. */
export function versionOf({ ownership, formatLevel }: SnapshotHead): number {
  if (formatLevel > 0) return formatLevel + 1;
  return ownership.length > 0 ? 2 : 1;
}

/** The version of the file that begins with these bytes. */
export function readVersion(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return view.getUint32(MAGIC.length, true);
}

/** Thrown if a snapshot file is corrupt, truncated or in an unsupported format version. */
export class SnapshotCorruptError extends Error {
  readonly code = 'SNAPSHOT_CORRUPT';
  /** The byte offset in the file, at or shortly before the fault. */
  readonly offset: number;
  /** A description of the fault. */
  readonly what: string;

  constructor(offset: number, what: string) {
    super(`cannot read snapshot file at offset ${offset}: ${what}`);
    this.name = 'SnapshotCorruptError';
    this.offset = offset;
    this.what = what;
  }
}

/** Returns a block's checksum seed, which ties the block to its file and its position in that file. */
export function checksumSeed(salt: number, ordinal: number, length: number): number {
  return (salt ^ Math.imul(ordinal, 0x9e3779b1) ^ (length << 8)) | 0;
}

/** The payload of the head's block. */
export function encodeHead(head: SnapshotHead): Uint8Array {
  const writer = new ByteWriter(512);
  writer.string(head.clusterId);
  writer.string(head.shard);
  writer.uint53(head.index);
  writer.uint53(head.term);
  writer.uint53(head.configIndex);
  writer.float64(head.shardTimeMs);
  for (const list of [head.membership.voters, head.membership.learners]) {
    writer.uint16(list.length);
    for (const id of list) writer.string(id);
  }
  writer.block(head.settings);
  if (head.ownership.length > 0) {
    writer.uint16(SECTION_OWNERSHIP);
    writer.block(head.ownership);
  }
  if (head.formatLevel > 0) {
    writer.uint16(SECTION_FORMAT_LEVEL);
    writer.block(new Uint8Array([head.formatLevel]));
  }
  if (head.libraries.size > 0) {
    invariant(head.formatLevel >= 3, 'function libraries require format level 3');
    writer.uint16(SECTION_LIBRARIES);
    writer.block(encodeLibraries(head.libraries));
  }
  if (head.migrations.length > 0) {
    invariant(head.formatLevel >= 4, 'slot migrations require format level 4');
    writer.uint16(SECTION_MIGRATIONS);
    writer.block(head.migrations);
  }
  if (head.scripts !== undefined && head.scripts.size > 0) {
    invariant(head.formatLevel >= SCRIPTS_LEVEL, 'stored scripts require format level 6');
    writer.uint16(SECTION_SCRIPTS);
    writer.block(encodeLibraries(head.scripts));
  }
  if (head.indexCatalog !== undefined && head.indexCatalog.size > 0) {
    invariant(head.formatLevel >= CATALOG_LEVEL, 'search indexes require format level 6');
    writer.uint16(SECTION_INDEX_CATALOG);
    writer.block(encodeLibraries(head.indexCatalog));
  }
  if (head.following !== undefined && head.following.size > 0) {
    invariant(head.formatLevel >= FOLLOWING_LEVEL, 'the following state requires format level 6');
    writer.uint16(SECTION_FOLLOWING);
    writer.block(encodeLibraries(head.following));
  }
  invariant(
    writer.length <= MAX_HEAD_BYTES,
    'settings and function libraries must fit into the snapshot head',
  );
  return writer.copy();
}

/** The inverse of {@link encodeHead}. Returns an error message if the head is invalid or unsupported. */
export function decodeHead(payload: Uint8Array, version: number): SnapshotHead | string {
  const reader = new ByteReader(payload);
  try {
    const head: { -readonly [Field in keyof SnapshotHead]: SnapshotHead[Field] } = {
      clusterId: reader.string(),
      shard: reader.string(),
      index: reader.uint53(),
      term: reader.uint53(),
      configIndex: reader.uint53(),
      shardTimeMs: reader.float64(),
      membership: { voters: readList(reader), learners: readList(reader) },
      settings: reader.block().slice(),
      ownership: new Uint8Array(0),
      formatLevel: 0,
      migrations: new Uint8Array(0),
      libraries: NO_LIBRARIES,
    };
    // Version 1 has no sections, and nothing may follow the settings.
    const sectionsEnd = version > 1 ? 0 : reader.left;
    while (reader.left > sectionsEnd) {
      const type = reader.uint16();
      const section = reader.block();
      if (type === SECTION_OWNERSHIP) head.ownership = section.slice();
      else if (type === SECTION_FORMAT_LEVEL) head.formatLevel = section[0] ?? 0;
      else if (type === SECTION_LIBRARIES) head.libraries = decodeLibraries(section);
      else if (type === SECTION_MIGRATIONS) head.migrations = section.slice();
      else if (type === SECTION_SCRIPTS) head.scripts = decodeLibraries(section);
      else if (type === SECTION_INDEX_CATALOG) head.indexCatalog = decodeLibraries(section);
      else if (type === SECTION_FOLLOWING) head.following = decodeLibraries(section);
      else if ((type & MAY_BE_SKIPPED) === 0)
        return `header section ${type} requires a newer version of Holdfast`;
    }
    const numbers = [head.index, head.term, head.configIndex];
    const sound = numbers.every(Number.isSafeInteger) && Number.isFinite(head.shardTimeMs);
    // No checksum covers the version, so check it against the head.
    if (sound && version !== versionOf(head))
      return `format version ${version} does not match the file header`;
    return sound && reader.left === 0 ? head : MALFORMED_HEAD;
  } catch (error) {
    if (error instanceof TruncatedError) return MALFORMED_HEAD;
    throw error;
  }
}

const MALFORMED_HEAD = 'malformed file header';

function readList(reader: ByteReader): string[] {
  const list: string[] = [];
  for (let count = reader.uint16(); count > 0; count--) list.push(reader.string());
  return list;
}
