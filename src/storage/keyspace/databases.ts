/**
 * Defines how keys of the 16 databases are named and stored. A key of database 0 is stored under its own name, in the
 * hash table of its slot. A key of another database is stored under a prefixed name: seven fixed marker bytes, the
 * database number, and the client's key name. Each of these databases has one hash table. A key's table therefore
 * follows from its stored name, and effects, undo, snapshots, hazards and WATCH need no knowledge of databases.
 *
 * The numbers above are those of *physical* databases. A client selects a *logical* database, which has the same number
 * until SWAPDB exchanges the physical databases of two logical ones (database-map.ts).
 *
 * Invariant: no client key looks like a prefixed name. Code that accepts keys from clients rejects such keys.
 */
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';

export const DATABASE_COUNT = 16;

/**
 * One table per slot, then one per physical database. Database 0 uses the slot tables, so its table holds the database
 * map.
 */
export const TABLE_COUNT = SLOT_COUNT + DATABASE_COUNT;
export const DATABASE_MAP_TABLE = SLOT_COUNT;

/** The first byte never occurs in UTF-8 text. */
const MARK = [0xff, 0x9d, 0x3b, 0xe6, 0x41, 0xc8, 0x72] as const;
const MARK_TEXT = String.fromCharCode(...MARK);
const FIRST_BYTE = MARK[0];
/** The first four bytes of a prefixed name, as a signed little-endian word. */
export const MARK_WORD = MARK[0] | (MARK[1] << 8) | (MARK[2] << 16) | (MARK[3] << 24);
const PHYSICAL_DB_AT = MARK.length;
/** Length of the prefix before the client's key name. */
export const PREFIX_LENGTH = PHYSICAL_DB_AT + 1;

/** Returns the table of the key bytes[start, end): its slot, or {@link SLOT_COUNT} plus its physical database. */
export function tableOf(bytes: Uint8Array, start: number, end: number): number {
  if (bytes[start] === FIRST_BYTE && hasPrefix(bytes, start, end)) {
    return SLOT_COUNT + (bytes[start + PHYSICAL_DB_AT] & (DATABASE_COUNT - 1));
  }
  return slotOfKey(bytes, start, end);
}

/** Returns the first table of a physical database. */
export function firstTableOf(physicalDb: number): number {
  return physicalDb === 0 ? 0 : SLOT_COUNT + physicalDb;
}

/** Returns the number after the last table of a physical database. */
export function endOfTables(physicalDb: number): number {
  return SLOT_COUNT + (physicalDb === 0 ? 0 : physicalDb + 1);
}

/** True for a key outside physical database 0, and for a reserved name that clients may not use. */
export function hasPrefix(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start < PREFIX_LENGTH) return false;
  for (let i = 0; i < PHYSICAL_DB_AT; i++) if (bytes[start + i] !== MARK[i]) return false;
  return true;
}

/** Returns the offset at which the client-visible name starts in the stored name bytes[start, end). */
export function clientNameStart(bytes: Uint8Array, start: number, end: number): number {
  return hasPrefix(bytes, start, end) ? start + PREFIX_LENGTH : start;
}

/** Returns the client-visible part of a Latin-1 stored name, or null for an internal key. */
export function clientNameOf(name: string): string | null {
  if (name.charCodeAt(0) !== FIRST_BYTE || !name.startsWith(MARK_TEXT)) return name;
  if (name.length < PREFIX_LENGTH) return name;
  return name.charCodeAt(PHYSICAL_DB_AT) === 0 ? null : name.slice(PREFIX_LENGTH);
}

/** Returns the physical database of a stored name. */
export function physicalDbOfKey(bytes: Uint8Array, start: number, end: number): number {
  return hasPrefix(bytes, start, end) ? bytes[start + PHYSICAL_DB_AT] : 0;
}

/** Returns the stored name of a client's key in a physical database. */
export function storedNameIn(physicalDb: number, clientName: Uint8Array): Uint8Array {
  const prefix = PREFIXES[physicalDb];
  const name = new Uint8Array(prefix.length + clientName.length);
  name.set(prefix);
  name.set(clientName, prefix.length);
  return name;
}

/** Returns the key prefix of a physical database. Client keys in database 0 do not use it. */
export function prefixOf(physicalDb: number): Uint8Array {
  return Uint8Array.of(...MARK, physicalDb);
}

/** The prefix of client keys in each physical database; empty for database 0. */
export const PREFIXES = Array.from({ length: DATABASE_COUNT }, (_, physicalDb) =>
  physicalDb === 0 ? new Uint8Array(0) : prefixOf(physicalDb),
);
