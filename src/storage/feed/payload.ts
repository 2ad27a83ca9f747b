/**
 * Defines the kinds and payload encodings of the shard's log entries. Raft treats the payloads as opaque; the kinds
 * that Raft itself uses have numbers below {@link KIND_EFFECTS}.
 *
 * An EFFECTS entry is `[shard time f64][flags u8][effects]`. It normally holds complete execution units, and then has
 * both flags, {@link FIRST_PART} and {@link LAST_PART}. Effects that are too large for one entry span several: the
 * first entry has only the first flag, and the last entry only the last. None of them is applied before the last is
 * committed, so an execution unit stays atomic (rule W4 in docs/internals/write-path.md).
 *
 * A new entry kind gets a new format level (`#protocol/log/entry.ts`) and is proposed only after every member has
 * declared that it reads that level ({@link FormatNegotiation}). New content in an existing kind must follow an entry
 * that announces its level ({@link KIND_LEVEL_2} and above).
 */
import { ByteReader, ByteWriter, text, utf8 } from '#base/bytes.ts';
import type { TokenTrust } from '#protocol/acl/login.ts';
import type { UserDefinition } from '#protocol/acl/users.ts';
import type { CaptureDefinition, CaptureOrigin } from '#protocol/capture/definition.ts';
import { type AssignedRange, decodeSlots, encodeSlots } from '#protocol/slots/descriptor.ts';

export const KIND_EFFECTS = 2;
export const KIND_SETTINGS = 3;
/** Every data member takes its next snapshot from the keyspace as of this entry. No payload. */
export const KIND_CHECKPOINT = 4;
/** The digest of the keyspace at a checkpoint: {@link encodeDigest}. */
export const KIND_DIGEST = 5;
/** The complete list of the shard's slots: {@link encodeOwnership}. Format level 1. */
export const KIND_OWNERSHIP = 0x16;
/** Announces that later entries of any kind may have content of format level 2. No payload. */
export const KIND_LEVEL_2 = 0x20;
/** Announces format level 3. */
export const KIND_LEVEL_3 = 0x30;
/** Announces format level 4, which allows slot migration. */
export const KIND_LEVEL_4 = 0x40;
/** Announces format level 5. */
export const KIND_LEVEL_5 = 0x50;
/** Announces format level 6. */
export const KIND_LEVEL_6 = 0x60;
/** Announces format level 7. */
export const KIND_LEVEL_7 = 0x70;
/** Announces format level 8. */
export const KIND_LEVEL_8 = 0x80;
/** Announces format level 9. */
export const KIND_LEVEL_9 = 0x90;
/** The kinds that announce a format level. Newest first, because each level includes the lower ones. */
export const LEVEL_KINDS = [
  KIND_LEVEL_9,
  KIND_LEVEL_8,
  KIND_LEVEL_7,
  KIND_LEVEL_6,
  KIND_LEVEL_5,
  KIND_LEVEL_4,
  KIND_LEVEL_3,
  KIND_LEVEL_2,
];
/** Starts a new generation with one surviving member, and lists the shard's slots (`#protocol/slots/entries.ts`). */
export const KIND_GENERATION = 0x51;
/** A state change of a slot migration (`#protocol/slots/entries.ts`). */
export const KIND_MIGRATION = 0x41;
/** A chunk of the keys of imported slots (`#protocol/slots/entries.ts`). */
export const KIND_MIGRATION_PIECE = 0x42;
/** Sets the shard time back, because it was ahead of the voters' clocks: {@link encodeRewind}. */
export const KIND_REWIND = 0x91;

export const FIRST_PART = 1;
export const LAST_PART = 2;

/** Bytes before the effects in an EFFECTS payload. */
export const EFFECTS_HEADER_BYTES = 9;

/** Appends the payload of an EFFECTS entry with effects[start, end), decided at `shardTimeMs` (rule W8). */
export function encodeEffects(
  into: ByteWriter,
  shardTimeMs: number,
  flags: number,
  effects: Uint8Array,
  start: number,
  end: number,
): void {
  into.float64(shardTimeMs);
  into.uint8(flags);
  into.raw(effects, start, end);
}

const TIME = new DataView(new ArrayBuffer(8));

/** The shard time of an EFFECTS payload. It copies the bytes, because a view of the payload would be an allocation. */
export function effectsTimeMs(payload: Uint8Array): number {
  for (let at = 0; at < 8; at++) TIME.setUint8(at, payload[at]);
  return TIME.getFloat64(0, true);
}

export function effectsFlags(payload: Uint8Array): number {
  return payload[8];
}

export function encodeRewind(shardTimeMs: number): Uint8Array {
  const writer = new ByteWriter(8);
  writer.float64(shardTimeMs);
  return writer.copy();
}

/** Returns the new shard time. */
export function decodeRewind(payload: Uint8Array): number {
  return new ByteReader(payload).float64();
}

/** The digest of the leader's keyspace at a checkpoint. */
export interface CheckpointDigest {
  /** The checkpoint's index. */
  readonly index: number;
  /** 32 hexadecimal digits. */
  readonly digest: string;
}

export function encodeDigest({ index, digest }: CheckpointDigest): Uint8Array {
  const writer = new ByteWriter(64);
  writer.uint53(index);
  writer.string(digest);
  return writer.copy();
}

/** The inverse of {@link encodeDigest}; the payload comes from a checksummed log. */
export function decodeDigest(payload: Uint8Array): CheckpointDigest {
  const reader = new ByteReader(payload);
  return { index: reader.uint53(), digest: reader.string() };
}

export function encodeOwnership(slots: readonly AssignedRange[]): Uint8Array {
  const writer = new ByteWriter(64);
  encodeSlots(slots, writer);
  return writer.copy();
}

/** The inverse of {@link encodeOwnership}. */
export function decodeOwnership(payload: Uint8Array): AssignedRange[] {
  return decodeSlots(new ByteReader(payload));
}

/** Users and parameters of the whole shard at one revision; a later revision replaces all of it. */
export interface Settings {
  /** 1 or more, rising. */
  readonly revision: number;
  /** With the SHA-256 of passwords, never a password. */
  readonly users: readonly UserDefinition[];
  readonly parameters: Readonly<Record<string, string>>;
  readonly tokenTrust?: TokenTrust;
  readonly captures?: readonly CaptureDefinition[];
  /** By capture. Members add it when they apply the entry, and keep it in their snapshots. */
  readonly captureOrigins?: Readonly<Record<string, CaptureOrigin>>;
  /** The index of the last {@link KIND_REWIND} entry. Members add it and keep it in the same way. */
  readonly rewindIndex?: number;
}

export function encodeSettings(settings: Settings): Uint8Array {
  return utf8(JSON.stringify(settings));
}

export function decodeSettings(payload: Uint8Array): Settings {
  return JSON.parse(text(payload)) as Settings;
}
