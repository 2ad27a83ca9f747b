/**
 * Caches this member's scripts by SHA-1 and owns the interpreter in which they are compiled. The interpreter is created
 * for the first script and replaced if it breaks or holds much unused memory. Scripts are then recompiled when they are
 * next called. A script that is not cached may still be among those that the shard stores (script-store.ts).
 */
import type { KillOutcome, ScriptsPort } from '#engine/commands/scripting/scripts-port.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import type { LuaEngine } from '#engine/lua/engine.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import type { ShardState } from '#node/session/host.ts';
import type { Runner } from '#node/session/runner.ts';
import { RecentScripts } from './recent-scripts.ts';
import type { ScriptCall } from './script-runner.ts';
import { type CachedScript, ScriptStore, type StoreHost } from './script-store.ts';
import { type Shebang, parseShebang } from './shebang.ts';

type CacheHost = Pick<ShardState, 'limits' | 'lua'> & StoreHost;

/** The limit on scripts cached only by EVAL (as in Redis 7.4), and the limit on all scripts. */
const MAX_EVAL_SCRIPTS = 500;
const MAX_SCRIPTS = 10_000;

interface Script extends Shebang, CachedScript {
  /** The script was loaded with SCRIPT LOAD. */
  isLoaded: boolean;
  /** The script as compiled in the current interpreter; null if it is not compiled yet. */
  call: ScriptCall | null;
}

export class ScriptCache implements ScriptsPort {
  /** Total size of the scripts' texts. It has the same limit as the interpreter's memory. */
  textBytes = 0;
  readonly #host: CacheHost;
  readonly #runner: Runner;
  readonly #scripts = new Map<string, Script>();
  /** The scripts that EVAL and EVALSHA ran recently. */
  readonly #texts = new RecentScripts<Script>();
  readonly #names = new RecentScripts<Script>();
  readonly #store: ScriptStore;
  /** The stored scripts as of the last {@link #dropDeleted}. */
  #stored = NO_LIBRARIES;
  #engine: LuaEngine | null = null;
  #uses = 0;
  #evalOnlyCount = 0;

  constructor(host: CacheHost, runner: Runner) {
    this.#host = host;
    this.#runner = runner;
    this.#store = new ScriptStore(host, this.#scripts);
  }

  /** The number of cached or stored scripts. */
  get count(): number {
    this.#dropDeleted();
    let count = this.#scripts.size;
    for (const sha1 of this.#stored.keys()) if (!this.#scripts.has(sha1)) count++;
    return count;
  }

  /** Memory of the interpreter. */
  get interpreterBytes(): number {
    return this.#engine?.bytes.length ?? 0;
  }

  /** Call on each tick of the member. */
  tick(): void {
    this.#dropDeleted();
    this.#store.tick();
  }

  sourceOf(sha1: string): Uint8Array | null {
    this.#dropDeleted();
    const name = sha1.toLowerCase();
    return (this.#scripts.get(name) ?? this.#stored.get(name))?.source ?? null;
  }

  flagsOf(source: Uint8Array): number | null {
    const declared = parseShebang(source);
    return typeof declared === 'string' ? null : declared.flags;
  }

  load(source: Uint8Array, reply: ReplyWriter): string | null {
    this.#dropDeleted();
    const script = this.#keep(source, true, reply);
    if (script === null) return null;
    script.usedAt = ++this.#uses;
    this.#store.add(script, this.#runner.session);
    this.#stored = this.#store.all;
    return script.name;
  }

  runText(context: CommandContext, firstKey: number, keys: number, readOnly: boolean): void {
    const { args, reply } = context;
    this.#dropDeleted();
    let script = this.#texts.find(args.bytes, args.start(1), args.end(1));
    script ??= this.#keep(args.view(1), false, reply);
    if (script !== null) this.#run(context, script, firstKey, keys, readOnly);
  }

  runKnown(context: CommandContext, firstKey: number, keys: number, readOnly: boolean): void {
    const { args, reply } = context;
    this.#dropDeleted();
    let script = this.#names.find(args.bytes, args.start(1), args.end(1));
    if (script === null) {
      const sha1 = args.latin1(1).toLowerCase();
      script = this.#scripts.get(sha1) ?? this.#copyStored(sha1, reply);
      if (script === null) return;
      this.#names.remember(args.slice(1), script);
    }
    this.#run(context, script, firstKey, keys, readOnly);
  }

  /** Compiles and caches a stored script. On failure, writes an error reply and returns null. */
  #copyStored(sha1: string, reply: ReplyWriter): Script | null {
    const stored = this.#stored.get(sha1);
    if (stored === undefined) {
      reply.error(ERRORS.noScript);
      return null;
    }
    const script = this.#keep(stored.source, true, reply);
    if (script !== null) script.isCopy = true;
    return script;
  }

  /** Removes the copies of scripts that the shard no longer stores. */
  #dropDeleted(): void {
    const { all } = this.#store;
    if (all === this.#stored) return;
    this.#stored = all;
    for (const script of this.#scripts.values()) {
      if (script.isCopy && !all.has(script.name)) this.#forget(script);
    }
  }

  /**
   * Returns the script with this text, and compiles and caches it if it is new. On failure, writes an error reply and
   * returns null.
   */
  #keep(source: Uint8Array, isLoaded: boolean, reply: ReplyWriter): Script | null {
    const { lua } = this.#host;
    if (lua.program === null) {
      reply.error(ERRORS.noLua);
      return null;
    }
    if (source.length > this.#runner.scripts.limitBytes) {
      reply.error(ERRORS.scriptTooComplex);
      return null;
    }
    const sha1 = lua.sha1(source);
    const known = this.#scripts.get(sha1);
    if (known !== undefined) {
      if (isLoaded && !known.isLoaded) {
        known.isLoaded = true;
        this.#evalOnlyCount--;
      }
      this.#texts.remember(known.source, known);
      return known;
    }
    const declared = parseShebang(source);
    if (typeof declared === 'string') {
      reply.error(declared);
      return null;
    }
    const kept = {
      name: sha1,
      source: this.#stored.get(sha1)?.source ?? source.slice(),
      isLoaded,
      usedAt: ++this.#uses,
    };
    const script: Script = { ...declared, ...kept, isCopy: false, call: null };
    if (this.#compile(script, reply) === null) return null;
    this.#scripts.set(sha1, script);
    this.#texts.remember(script.source, script);
    if (!isLoaded) this.#evalOnlyCount++;
    if (this.#evalOnlyCount > MAX_EVAL_SCRIPTS) this.#forgetOldest(true);
    else if (this.#scripts.size > MAX_SCRIPTS) this.#forgetOldest(false);
    this.textBytes += source.length;
    while (this.textBytes > this.#runner.scripts.limitBytes) this.#forgetOldest(false);
    return script;
  }

  #run(
    { reply }: CommandContext,
    script: Script,
    firstKey: number,
    keys: number,
    readOnly: boolean,
  ): void {
    script.usedAt = ++this.#uses;
    // `maxmemory` has changed since the interpreter was created.
    if (this.#engine !== null && this.#engine.limitBytes !== this.#runner.scripts.limitBytes) {
      this.#drop();
    }
    const call = script.call ?? this.#compile(script, reply);
    if (call === null) return;
    this.#runner.scripts.run(call, firstKey, keys, readOnly);
  }

  flush(): void {
    this.#store.flush(this.#runner.session);
    this.#scripts.clear();
    this.#texts.clear();
    this.#names.clear();
    this.#evalOnlyCount = 0;
    this.textBytes = 0;
    this.#drop();
  }

  kill(): KillOutcome {
    return this.#runner.scripts.kill('script');
  }

  /** Compiles a script. On failure, writes an error reply and returns null. */
  #compile(script: Script, reply: ReplyWriter): ScriptCall | null {
    // An interpreter with a paused script cannot compile. That script keeps it, and the cache starts a new one.
    if (this.#engine?.paused === true) this.#drop();
    const { scripts } = this.#runner;
    const engine = (this.#engine ??= scripts.newEngine());
    let handle: number;
    try {
      scripts.limitLoading(this.#host.limits.scriptStallMs);
      handle = engine.compile(script.source.subarray(script.from), script.name);
    } catch {
      this.#drop();
      reply.error(ERRORS.scriptTooComplex);
      return null;
    }
    if (handle === 0) {
      reply.raw(engine.bytes, engine.replyStart, engine.replyEnd);
      return null;
    }
    script.call = { engine, handle, flags: script.flags, discardEngine: this.#drop, called: null };
    return script.call;
  }

  readonly #drop = (): void => {
    this.#engine = null;
    for (const script of this.#scripts.values()) script.call = null;
  };

  /**
   * Evicts the least recently used script.
   *
   * @param evalOnly consider only scripts that were cached by EVAL.
   */
  #forgetOldest(evalOnly: boolean): void {
    let oldest: Script | null = null;
    for (const script of this.#scripts.values()) {
      if (evalOnly && script.isLoaded) continue;
      if (oldest === null || script.usedAt < oldest.usedAt) oldest = script;
    }
    if (oldest !== null) this.#forget(oldest);
  }

  #forget(script: Script): void {
    this.#scripts.delete(script.name);
    this.textBytes -= script.source.length;
    this.#texts.forget(script);
    this.#names.forget(script);
    this.#store.forget(script);
    if (!script.isLoaded) this.#evalOnlyCount--;
    if (script.call !== null) this.#engine?.forget(script.call.handle);
  }
}
