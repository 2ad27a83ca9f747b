/**
 * Stores the scripts of SCRIPT LOAD in the shard's log, so that they survive failovers and restarts.
 *
 * SCRIPT LOAD and SCRIPT FLUSH are not write commands, so they must succeed when the member cannot write: on a replica
 * or with a full disk. They then change only the member's cache (script-cache.ts), and this class logs the change as
 * soon as the member can write. CLIENT PAUSE WRITE does not delay them, because they change no key, and a pause often
 * precedes a switchover that would discard the change.
 */
import {
  bytesOf,
  type Library,
  type LibraryMap,
  NO_LIBRARIES,
} from '#storage/keyspace/libraries.ts';
import { scriptsFit } from '#storage/keyspace/stored-scripts.ts';
import type { ShardState, UnitBoundaries } from '#node/session/host.ts';
import type { Session } from '#node/session/session.ts';

export type StoreHost = Pick<ShardState, 'gate' | 'keyspace'> &
  Pick<UnitBoundaries, 'beginUnit' | 'endUnit'>;

/** A script in the member's cache. Its name is its SHA-1. */
export interface CachedScript extends Library {
  /** The value of the cache's use counter at the last use, for LRU eviction. */
  usedAt: number;
  /** The script is cached as a copy of a stored script, so it leaves the cache when the shard deletes it. */
  isCopy: boolean;
}

type Caller = Pick<Session, 'inTransaction' | 'lastWrite'>;

/** The most work that one tick spends on deferred scripts. */
const SCRIPTS_PER_TICK = 32;
const BYTES_PER_TICK = 1024 * 1024;

export class ScriptStore {
  readonly #host: StoreHost;
  readonly #cached: ReadonlyMap<string, CachedScript>;
  /** Loaded scripts that this member could not store yet. */
  readonly #deferred = new Set<CachedScript>();
  /** This primary has accepted a SCRIPT FLUSH that it could not log yet. */
  #flushIsDeferred = false;

  constructor(host: StoreHost, cached: ReadonlyMap<string, CachedScript>) {
    this.#host = host;
    this.#cached = cached;
  }

  /** The stored scripts. Every change replaces the map. */
  get all(): LibraryMap {
    return this.#flushIsDeferred ? NO_LIBRARIES : this.#host.keyspace.scripts.all;
  }

  /** Stores a script unless it is stored already. If it can be stored now, the caller's reply waits for the commit. */
  add(script: CachedScript, caller: Caller): void {
    if (!scriptsFit(1, bytesOf(script))) return;
    if (this.#mayAdd) {
      this.#write(caller, () => this.#put(script));
      return;
    }
    script.isCopy = false;
    this.#deferred.add(script);
  }

  /** Deletes all stored scripts if this member is the primary. */
  flush(caller: Caller): void {
    const { keyspace, gate } = this.#host;
    this.#deferred.clear();
    this.#flushIsDeferred = keyspace.recording && keyspace.scripts.all.size > 0;
    if (gate.allows('scriptFlush')) this.#write(caller, () => undefined);
  }

  /** Called when a script leaves the cache. */
  forget(script: CachedScript): void {
    this.#deferred.delete(script);
  }

  /** Logs deferred changes. Call it on each tick of the member. */
  tick(): void {
    const { keyspace, gate } = this.#host;
    if (!keyspace.recording) this.#flushIsDeferred = false;
    if (this.#flushIsDeferred && gate.allows('scriptFlush')) this.#write(null, () => undefined);
    if (this.#deferred.size > 0 && this.#mayAdd) this.#write(null, () => this.#putDeferred());
  }

  get #mayAdd(): boolean {
    return this.#host.gate.allows('scriptLoad');
  }

  /** Logs a deferred flush and then `change`, as an execution unit or as a part of the caller's EXEC. */
  #write(caller: Caller | null, change: () => void): void {
    const { keyspace } = this.#host;
    const { scripts } = keyspace;
    const isUnit = caller === null || !caller.inTransaction;
    if (isUnit) this.#host.beginUnit();
    if (this.#flushIsDeferred) for (const sha1 of scripts.all.keys()) scripts.delete(sha1);
    this.#flushIsDeferred = false;
    change();
    // The reply also waits if another client has made the same change and it is not committed yet.
    scripts.read();
    if (caller !== null) caller.lastWrite = Math.max(caller.lastWrite, scripts.uncommittedBatch);
    if (isUnit) this.#host.endUnit(keyspace.awaitedBatch);
  }

  #putDeferred(): void {
    let count = 0;
    let bytes = 0;
    for (const script of this.#deferred) {
      this.#put(script);
      bytes += script.source.length;
      if (++count === SCRIPTS_PER_TICK || bytes >= BYTES_PER_TICK) return;
    }
  }

  #put(script: CachedScript): void {
    const { scripts } = this.#host.keyspace;
    const { name, source } = script;
    this.#deferred.delete(script);
    script.isCopy = true;
    if (scripts.all.has(name)) return;
    while (!scriptsFit(scripts.all.size + 1, scripts.bytes + bytesOf(script))) this.#evict();
    scripts.put({ name, source });
  }

  /** Deletes the stored script that this member has used least recently. The member's cache keeps it. */
  #evict(): void {
    const { scripts } = this.#host.keyspace;
    let oldest = '';
    let oldestUse = Number.POSITIVE_INFINITY;
    for (const sha1 of scripts.all.keys()) {
      const usedAt = this.#cached.get(sha1)?.usedAt ?? 0;
      if (usedAt >= oldestUse) continue;
      oldest = sha1;
      oldestUse = usedAt;
    }
    scripts.delete(oldest);
    const cached = this.#cached.get(oldest);
    if (cached !== undefined) cached.isCopy = false;
  }
}
