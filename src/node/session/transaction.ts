/** Holds one connection's transaction state: the commands queued by MULTI and the keys of WATCH. */
import { ByteWriter, fromLatin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { HEAP_BYTES_PER_KEY } from '#engine/commands/memory-limits.ts';
import { storedNameIn, clientNameStart, physicalDbOfKey } from '#storage/keyspace/databases.ts';
import type { Keyspace, WatchToken } from '#storage/keyspace/keyspace.ts';
import { Arguments } from '#protocol/resp/arguments.ts';

/** The cost of a queued argument besides its bytes: its position here, and its overhead once it is stored. */
const ARGUMENT_BYTES = 24;

/** The arguments of all queued commands in one buffer: objects for each command would take ten times their bytes. */
class PackedArguments {
  readonly #bytes = new ByteWriter();
  /** Argument i is bytes[bounds[i], bounds[i + 1]). */
  readonly #bounds = [0];
  /** Command i has the arguments [firsts[i], firsts[i + 1]). */
  readonly #firsts = [0];
  readonly #view = new Arguments();

  add(args: Arguments): void {
    this.#bytes.reserve(args.totalBytes);
    for (let i = 0; i < args.count; i++) {
      this.#bytes.raw(args.bytes, args.start(i), args.end(i));
      this.#bounds.push(this.#bytes.length);
    }
    this.#firsts.push(this.#bounds.length - 1);
  }

  free(): void {
    this.#bytes.clear();
  }

  at(index: number): Arguments {
    const view = this.#view;
    const bounds = this.#bounds;
    view.reset(this.#bytes.bytes);
    for (let i = this.#firsts[index]; i < this.#firsts[index + 1]; i++)
      view.push(bounds[i], bounds[i + 1]);
    return view;
  }
}

export class Transaction {
  /** MULTI was sent. */
  open = false;
  /** A command could not be queued: EXEC answers EXECABORT. */
  broken = false;
  readonly entries: CommandEntry[] = [];
  /** Memory of the queue, and of keys in the effects that it will have, in bytes. */
  bytes = 0;
  /** Memory of the watched keys, in bytes. */
  watchBytes = 0;
  /** SWAPDB has changed a watched key, or a WATCH was refused. */
  #isInvalid = false;
  #args: PackedArguments | null = null;
  /** Keyed by stored key name. */
  readonly #watched = new Map<string, WatchToken>();

  get isWatching(): boolean {
    return this.#isInvalid || this.#watched.size > 0;
  }

  /** A queued command changes keys. */
  get writes(): boolean {
    return this.entries.some((entry) => entry.isWrite);
  }

  /** A queued command may change keys although it is not a write command: a script, or PFCOUNT. */
  get mayReplicate(): boolean {
    return this.entries.some((entry) => entry.mayReplicate);
  }

  /** A queued command changes keys of all slots. */
  get writesAll(): boolean {
    return this.entries.some((entry) => entry.isWrite && !entry.hasKeys);
  }

  /** A queued command reads or changes the keyspace. */
  get touchesKeyspace(): boolean {
    return this.entries.some((entry) => entry.touchesKeyspace);
  }

  /** The arguments of the queued command with this index. They are valid until the next call. */
  argsAt(index: number): Arguments {
    invariant(this.#args !== null, 'a command is queued');
    return this.#args.at(index);
  }

  /** Queues a copy of the command. */
  add(entry: CommandEntry, args: Arguments): void {
    this.entries.push(entry);
    (this.#args ??= new PackedArguments()).add(args);
    this.bytes += args.totalBytes + args.count * ARGUMENT_BYTES;
  }

  /** Frees the queue of a transaction that EXEC will refuse. */
  abort(): void {
    this.close();
    this.open = true;
    this.broken = true;
  }

  /** Ends MULTI; watched keys stay. */
  close(): void {
    this.open = false;
    this.broken = false;
    this.entries.length = 0;
    this.#args?.free();
    this.#args = null;
    this.bytes = 0;
  }

  watch(keyspace: Keyspace, bytes: Uint8Array, start: number, end: number): void {
    const token = keyspace.watch(bytes, start, end);
    if (this.#watched.has(token.key)) {
      keyspace.unwatch(token);
      return;
    }
    this.#watched.set(token.key, token);
    this.watchBytes += token.key.length + HEAP_BYTES_PER_KEY;
  }

  unwatch(keyspace: Keyspace): void {
    this.#isInvalid = false;
    if (this.#watched.size === 0) return;
    for (const token of this.#watched.values()) keyspace.unwatch(token);
    this.#watched.clear();
    this.watchBytes = 0;
  }

  /** Releases the watched keys, and makes the next EXEC abort. */
  abortWatch(keyspace: Keyspace): void {
    this.unwatch(keyspace);
    this.#isInvalid = true;
  }

  /** A SWAPDB was rolled back, so the watched keys may be those of another database. */
  swapUndone(): void {
    this.#isInvalid ||= this.#watched.size > 0;
  }

  /** Like {@link anyModified}, but ignores expiry and records no hazard. For CLIENT LIST. */
  isOutdated(keyspace: Keyspace): boolean {
    return this.#isInvalid || this.#watched.values().some((token) => keyspace.changedSince(token));
  }

  /**
   * Whether a watched key has changed or expired since WATCH. The keyspace records these lookups, so the reply to EXEC
   * waits until the last effects on the keys are committed (rule W2 in docs/internals/write-path.md).
   */
  anyModified(keyspace: Keyspace): boolean {
    if (this.#isInvalid) return true;
    for (const token of this.#watched.values()) if (keyspace.modifiedSince(token)) return true;
    return false;
  }

  /**
   * Called before SWAPDB exchanges two physical databases. As in Redis, a watched key that exists in either one counts
   * as changed. A key that exists in neither stays watched in its logical database.
   */
  databasesSwap(keyspace: Keyspace, one: number, other: number): void {
    const twins: Uint8Array[] = [];
    for (const token of this.#watched.values()) {
      const key = fromLatin1(token.key);
      const physicalDb = physicalDbOfKey(key, 0, key.length);
      if (one === other || (physicalDb !== one && physicalDb !== other)) continue;
      const own = key.subarray(clientNameStart(key, 0, key.length));
      const twin = storedNameIn(physicalDb === one ? other : one, own);
      this.#isInvalid ||=
        keyspace.modifiedSince(token) ||
        keyspace.findKey(key, 0, key.length, false) !== 'none' ||
        keyspace.findKey(twin, 0, twin.length, false) !== 'none';
      if (this.#isInvalid) return;
      keyspace.unwatch(token);
      this.#watched.delete(token.key);
      this.watchBytes -= token.key.length + HEAP_BYTES_PER_KEY;
      twins.push(twin);
    }
    for (const twin of twins) this.watch(keyspace, twin, 0, twin.length);
  }
}
