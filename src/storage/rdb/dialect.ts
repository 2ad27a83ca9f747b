/**
 * Interprets type numbers. Redis and Valkey agree on the numbers up to 21. Since Valkey 9, each assigns the higher ones
 * independently, so the RDB version determines what they mean. No data is rejected because of its version alone.
 */
import { RDB_TYPE, VALKEY_TYPE_OFFSET } from './value-types.ts';

/** Valkey 9 and later use the RDB versions from this one up. */
export const FIRST_VALKEY_VERSION = 80;
/** The versions of Redis 8.10 and Valkey 9.1. Every type that these servers write is in {@link RDB_TYPE} or below. */
const NEWEST_KNOWN_VERSIONS = { redis: 15, valkey: 80 } as const;

const UNSUPPORTED: ReadonlyMap<number, string> = new Map([
  [RDB_TYPE.moduleCandidate, 'a module value'],
  [RDB_TYPE.module, 'a module value'],
  [RDB_TYPE.array, 'a Redis array'],
]);
const KNOWN: ReadonlySet<number> = new Set(Object.values(RDB_TYPE));

export function isValkey(version: number): boolean {
  return version >= FIRST_VALKEY_VERSION;
}

/** Whether data of this version can contain types and opcodes that Holdfast does not know. */
export function isNewer(version: number): boolean {
  return version > NEWEST_KNOWN_VERSIONS[isValkey(version) ? 'valkey' : 'redis'];
}

/** Returns the {@link RDB_TYPE} that the type number `code` denotes in data of this version. */
export function typeOf(code: number, version: number): number {
  return code > RDB_TYPE.stream3 && isValkey(version) ? VALKEY_TYPE_OFFSET + code : code;
}

/**
 * Describes a type that a server can write but Holdfast cannot store. Returns null for a supported type, and for a
 * number that no server of this version writes, which the readers report as corruption.
 */
export function describeUnsupported(type: number, version: number): string | null {
  if (KNOWN.has(type) || !isNewer(version)) return UNSUPPORTED.get(type) ?? null;
  return `a value of type ${type % VALKEY_TYPE_OFFSET} of ${describeVersion(version)}`;
}

/** Describes an opcode that only a version for which {@link isNewer} holds can contain. */
export function describeNewerOpcode(code: number, version: number): string {
  return `opcode ${code} of ${describeVersion(version)}`;
}

function describeVersion(version: number): string {
  return `${isValkey(version) ? 'Valkey' : 'Redis'} RDB version ${version}`;
}
