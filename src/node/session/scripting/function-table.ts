/**
 * Compiles the function libraries stored in the keyspace, in an interpreter separate from that of EVAL scripts. It
 * recompiles them when they change through FUNCTION LOAD, replicated effects, a snapshot or an undo.
 *
 * Invariants:
 * - Every function that can be called belongs to a library in the keyspace.
 * - The state that functions keep between calls never reflects undone changes, because an undo resets that state.
 */
import { latin1 } from '#base/bytes.ts';
import type {
  FunctionsPort,
  LoadedLibrary,
  LoadPolicy,
} from '#engine/commands/scripting/functions-port.ts';
import { codeOf, readLibraryName } from '#engine/commands/scripting/library-text.ts';
import type { KillOutcome, RunningScript } from '#engine/commands/scripting/scripts-port.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import {
  bytesOf,
  type Library,
  type LibraryMap,
  MAX_LIBRARY_BYTES,
  NO_LIBRARIES,
} from '#storage/keyspace/libraries.ts';
import type { LuaEngine } from '#engine/lua/engine.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { ShardState } from '#node/session/host.ts';
import type { Runner } from '#node/session/runner.ts';
import type { ScriptCall, ScriptMemory } from './script-runner.ts';

type FunctionsHost = Pick<ShardState, 'clock' | 'keyspace' | 'lua'>;

/** The time limit for loading a new library, as in Redis. */
const LOADING_MS = 500;
/** A member loads all libraries in one step, for example after a failover, so their total time is limited too. */
const ALL_LOADING_MS = 1500;

/** A compiled library, with the newest batch that its state may depend on. */
interface Loaded extends LoadedLibrary, ScriptMemory {
  readonly loadingMs: number;
}

export class FunctionTable implements FunctionsPort {
  readonly #host: FunctionsHost;
  readonly #runner: Runner;
  #engine: LuaEngine | null = null;
  /** The libraries from which `#loaded` and `#functions` were built. */
  #libraries: LibraryMap = NO_LIBRARIES;
  #rewinds = 0;
  #loaded = new Map<string, Loaded>();
  /** Keyed by lower-case function name. */
  #functions = new Map<string, ScriptCall>();

  constructor(host: FunctionsHost, runner: Runner) {
    this.#host = host;
    this.#runner = runner;
  }

  all(): readonly LoadedLibrary[] {
    this.#update();
    const { keyspace, lua } = this.#host;
    if (lua.program !== null) return [...this.#loaded.values()];
    return [...keyspace.libraries.read().values()].map((library) => ({ library, functions: [] }));
  }

  get count(): number {
    this.#update();
    return this.#functions.size;
  }

  /** Memory of the interpreter. */
  get bytes(): number {
    return this.#engine?.bytes.length ?? 0;
  }

  has(name: string): boolean {
    this.#update();
    return this.#functions.has(name.toLowerCase()) || this.#host.lua.program === null;
  }

  flagsOf(name: string): number | null {
    this.#update();
    return this.#functions.get(name.toLowerCase())?.flags ?? null;
  }

  run(
    { reply }: CommandContext,
    name: string,
    firstKey: number,
    keys: number,
    readOnly: boolean,
  ): void {
    const found = this.#functions.get(name.toLowerCase());
    if (found === undefined) {
      reply.error(this.#host.lua.program === null ? ERRORS.noLua : ERRORS.noSuchFunction);
      return;
    }
    this.#runner.scripts.run(found, firstKey, keys, readOnly);
  }

  get running(): RunningScript | null {
    return this.#runner.scripts.current;
  }

  kill(): KillOutcome {
    return this.#runner.scripts.kill('function');
  }

  add(sources: readonly Uint8Array[], policy: LoadPolicy): readonly LoadedLibrary[] | string {
    if (this.#host.lua.program === null) return ERRORS.noLua;
    try {
      return this.#add(sources, policy);
    } catch {
      // The stack overflowed, memory ran out, or C code was aborted because it ran for too long.
      this.#drop();
      return ERRORS.libraryTooComplex;
    }
  }

  #add(sources: readonly Uint8Array[], policy: LoadPolicy): readonly LoadedLibrary[] | string {
    this.#update();
    const fresh = new Map<string, Loaded>();
    const error = this.#compileNew(sources, policy, fresh) ?? this.#refusal(fresh, policy);
    if (error !== null) {
      for (const loaded of fresh.values()) this.#release(loaded);
      return error;
    }
    const { libraries } = this.#host.keyspace;
    for (const name of libraries.all.keys()) {
      if (policy === 'flush' && !fresh.has(name)) libraries.delete(name);
    }
    for (const [name, loaded] of fresh) {
      libraries.put(loaded.library);
      const before = this.#loaded.get(name);
      if (before !== undefined) this.#release(before);
      this.#loaded.set(name, loaded);
    }
    this.#update();
    return [...fresh.values()];
  }

  /** Compiles `sources` into `fresh`. Returns an error, or null on success. */
  #compileNew(
    sources: readonly Uint8Array[],
    policy: LoadPolicy,
    fresh: Map<string, Loaded>,
  ): string | null {
    const names = new Set<string>();
    for (const source of sources) {
      const read = readLibraryName(source);
      if ('error' in read) return read.error;
      const { name } = read;
      const isThere = fresh.has(name) || (policy === 'load' && this.#loaded.has(name));
      if (isThere) return ERRORS.libraryExists(name);
      const loaded = this.#compile({ name, source }, LOADING_MS);
      if (typeof loaded === 'string') return loaded;
      fresh.set(name, loaded);
      if (loaded.functions.length === 0) return ERRORS.noFunctionsRegistered;
      const double = nameIn(loaded, names);
      if (double !== undefined) return ERRORS.functionExists(double);
      for (const { name: called } of loaded.functions) names.add(called.toLowerCase());
    }
    return null;
  }

  /** Returns an error if the new libraries conflict with the remaining ones or exceed a limit; otherwise null. */
  #refusal(fresh: ReadonlyMap<string, Loaded>, policy: LoadPolicy): string | null {
    const names = new Set<string>();
    let bytes = 0;
    let totalMs = 0;
    for (const [name, { library, functions, loadingMs }] of this.#loaded) {
      if (policy === 'append' && fresh.has(name)) return ERRORS.restoredLibraryExists(name);
      if (policy === 'flush' || fresh.has(name)) continue;
      for (const { name: called } of functions) names.add(called.toLowerCase());
      bytes += bytesOf(library);
      totalMs += loadingMs;
    }
    for (const loaded of fresh.values()) {
      const double = nameIn(loaded, names);
      if (double !== undefined) return ERRORS.functionExists(double);
      bytes += bytesOf(loaded.library);
      totalMs += loaded.loadingMs;
    }
    if (totalMs > ALL_LOADING_MS) return ERRORS.librariesTooSlow(ALL_LOADING_MS);
    return bytes > MAX_LIBRARY_BYTES ? ERRORS.librariesTooLarge(MAX_LIBRARY_BYTES) : null;
  }

  /** Brings the interpreter up to date with the libraries in the keyspace. */
  #update(): void {
    const { keyspace, lua } = this.#host;
    const { rewinds } = keyspace;
    // The interpreter must not change while a function is paused.
    if (this.#runner.scripts.paused || lua.program === null) return;
    if (rewinds !== this.#rewinds) {
      this.#drop();
      this.#rewinds = rewinds;
    }
    const all = keyspace.libraries.read();
    if (all === this.#libraries) return;
    if (all.size === 0) this.#drop();
    try {
      if (!this.#loadMissing(all)) {
        // Retry in a new interpreter, because other libraries may have used up the memory.
        this.#drop();
        this.#loadMissing(all);
      }
    } catch {
      // The interpreter broke. The next call tries again.
      this.#drop();
      return;
    }
    this.#libraries = all;
    this.#functions = new Map();
    const discardEngine = this.#drop;
    for (const memory of this.#loaded.values()) {
      for (const { name, handle, flags } of memory.functions) {
        const engine = this.#engineOfNow();
        const called = { name, memory };
        this.#functions.set(name.toLowerCase(), { engine, handle, flags, discardEngine, called });
      }
    }
  }

  /** Releases the libraries that are not in `all` and compiles the new ones. Returns false if one fails to compile. */
  #loadMissing(all: LibraryMap): boolean {
    for (const [name, loaded] of this.#loaded) {
      if (all.get(name) === loaded.library) continue;
      this.#release(loaded);
      this.#loaded.delete(name);
    }
    let isWhole = true;
    for (const library of all.values()) {
      if (this.#loaded.has(library.name)) continue;
      // The library already passed the time limit when it was first loaded.
      const loaded = this.#compile(library, Number.POSITIVE_INFINITY);
      if (typeof loaded === 'string') isWhole = false;
      const without = { library, functions: [], seenBatch: 0, loadingMs: 0 };
      this.#loaded.set(library.name, typeof loaded === 'string' ? without : loaded);
    }
    return isWhole;
  }

  /** Compiles a library. Returns an error line on failure. */
  #compile(library: Library, maxMs: number): Loaded | string {
    const engine = this.#engineOfNow();
    this.#runner.scripts.limitLoading(maxMs);
    const { clock } = this.#host;
    const startMs = clock.monotonicMs();
    if (engine.load(codeOf(library.source))) {
      const loadingMs = clock.monotonicMs() - startMs;
      return { library, functions: engine.registered, seenBatch: 0, loadingMs };
    }
    // Strip the leading `-` and the line ending.
    return latin1(engine.bytes, engine.replyStart + 1, engine.replyEnd - 2);
  }

  #release({ functions }: Loaded): void {
    for (const { handle } of functions) this.#engine?.forget(handle);
  }

  #engineOfNow(): LuaEngine {
    return (this.#engine ??= this.#runner.scripts.newEngine());
  }

  /** Discards the interpreter with all function state. */
  readonly #drop = (): void => {
    this.#engine = null;
    this.#libraries = NO_LIBRARIES;
    this.#loaded = new Map();
    this.#functions = new Map();
  };
}

/** Returns a function name that is in `names` or is duplicated within its library, ignoring case. */
function nameIn({ functions }: Loaded, names: ReadonlySet<string>): string | undefined {
  const own = functions.map(({ name }) => name.toLowerCase());
  return functions.find((_, at) => names.has(own[at]) || own.indexOf(own[at]) < at)?.name;
}
