/**
 * Defines the limits on the scripts that a shard stores for SCRIPT LOAD. The keyspace holds them in the same way as
 * function libraries (libraries.ts), each with its SHA-1 as the name. They do not count toward `maxmemory`, so storing
 * one never evicts a key and is possible when the keyspace is full.
 */
import { bytesOf, type Library, type LibraryMap } from './libraries.ts';

/** The format level that stored scripts require. */
export const SCRIPTS_LEVEL = 6;
export const MAX_STORED_SCRIPTS = 1000;
/** The limit on all stored scripts together, as {@link bytesOf} counts them. The smallest member can afford it. */
export const MAX_STORED_SCRIPT_BYTES = 4 * 1024 * 1024;

/** Whether a shard may store this many scripts with this total size. */
export function scriptsFit(count: number, bytes: number): boolean {
  return count <= MAX_STORED_SCRIPTS && bytes <= MAX_STORED_SCRIPT_BYTES;
}

/** Returns the union of the scripts of several shards, without those that would exceed the limits of one shard. */
export function mergeScripts(maps: readonly (LibraryMap | undefined)[]): LibraryMap {
  const merged = new Map<string, Library>();
  let bytes = 0;
  for (const script of maps.flatMap((map) => [...(map?.values() ?? [])])) {
    if (merged.has(script.name) || !scriptsFit(merged.size + 1, bytes + bytesOf(script))) continue;
    merged.set(script.name, script);
    bytes += bytesOf(script);
  }
  return merged;
}
