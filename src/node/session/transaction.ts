/** MULTI's queue and WATCH's keys of one connection. */
import { fromLatin1 } from '#base/bytes.ts';
import type { CommandEntry } from '#node/commands/command-index.ts';
import { nameIn, ownNameStart, placeOf } from '#node/keyspace/databases.ts';
import type { Keyspace, WatchToken } from '#node/keyspace/keyspace.ts';
import type { Arguments } from '#node/resp/arguments.ts';
import { keyBytesInEffects } from './checks.ts';

/** What a queued command costs beyond its bytes (two array entries and the ranges). */
const COMMAND_OVERHEAD_BYTES = 128;

export class Transaction {
  /** MULTI was sent. */
  open = false;
  /** A command could not be queued: EXEC answers EXECABORT. */
  broken = false;
  readonly entries: CommandEntry[] = [];
  readonly args: Arguments[] = [];
  /** Memory of the queue, and of keys in the effects that it will have, in bytes. */
  bytes = 0;
  /** A watched key has changed with its whole database. */
  #swapped = false;
  /** By key. */
  readonly #watched = new Map<string, WatchToken>();

  get watchCount(): number {
    return this.#watched.size;
  }

  /** Something queued changes keys. */
  get writes(): boolean {
    return this.entries.some((entry) => entry.isWrite);
  }

  /** Something queued changes keys of any slot. */
  get writesAll(): boolean {
    return this.entries.some((entry) => entry.isWrite && !entry.hasKeys);
  }

  /** Something queued reads or changes the keyspace. */
  get touchesKeyspace(): boolean {
    return this.entries.some((entry) => entry.touchesKeyspace);
  }

  /** The arguments of the queued command with this index. They are valid until the next call. */
  argsAt(index: number): Arguments {
    return this.args[index];
  }

  /** Queues a copy of the command. */
  add(entry: CommandEntry, args: Arguments): void {
    const copy = args.copy();
    this.entries.push(entry);
    this.args.push(copy);
    this.bytes += copy.bytes.length + copy.count * 8 + COMMAND_OVERHEAD_BYTES;
    this.bytes += keyBytesInEffects(entry, copy);
  }

  /** Ends MULTI; watched keys stay. */
  close(): void {
    this.open = false;
    this.broken = false;
    this.entries.length = 0;
    this.args.length = 0;
    this.bytes = 0;
  }

  watch(keyspace: Keyspace, bytes: Uint8Array, start: number, end: number): void {
    const token = keyspace.watch(bytes, start, end);
    if (this.#watched.has(token.key)) keyspace.unwatch(token);
    else this.#watched.set(token.key, token);
  }

  unwatch(keyspace: Keyspace): void {
    this.#swapped = false;
    if (this.#watched.size === 0) return;
    for (const token of this.#watched.values()) keyspace.unwatch(token);
    this.#watched.clear();
  }

  /** As {@link anyModified} of changes alone, and nothing is noted: for CLIENT LIST. */
  isOutdated(keyspace: Keyspace): boolean {
    return this.#swapped || this.#watched.values().some((token) => keyspace.changedSince(token));
  }

  /**
   * Has a watched key changed, or expired, since it was watched? The keyspace notes what it looks at, so that
   * the reply of EXEC waits for the last effects on these keys (rule W2).
   */
  anyModified(keyspace: Keyspace): boolean {
    if (this.#swapped) return true;
    for (const token of this.#watched.values()) if (keyspace.modifiedSince(token)) return true;
    return false;
  }

  /**
   * The databases in these places are about to swap them. As in Redis a watched key that is in either changes by that;
   * one that is in neither is watched on, in its database.
   */
  databasesSwap(keyspace: Keyspace, one: number, other: number): void {
    const twins: Uint8Array[] = [];
    for (const token of this.#watched.values()) {
      const key = fromLatin1(token.key);
      const place = placeOf(key, 0, key.length);
      if (one === other || (place !== one && place !== other)) continue;
      const own = key.subarray(ownNameStart(key, 0, key.length));
      const twin = nameIn(place === one ? other : one, own);
      this.#swapped ||=
        keyspace.modifiedSince(token) ||
        keyspace.peek(key, 0, key.length) !== 'none' ||
        keyspace.peek(twin, 0, twin.length) !== 'none';
      if (this.#swapped) return;
      keyspace.unwatch(token);
      this.#watched.delete(token.key);
      twins.push(twin);
    }
    for (const twin of twins) this.watch(keyspace, twin, 0, twin.length);
  }
}
