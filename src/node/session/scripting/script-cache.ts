/**
 * Caches this member's scripts by SHA-1 and owns the interpreter in which they are compiled. The interpreter is created
 * for the first script and replaced if it breaks or holds much unused memory. Scripts are then recompiled when they are
 * next called.
 */
import type { KillOutcome, ScriptsPort } from '#node/commands/scripting/scripts-port.ts';
import type { CommandContext } from '#node/commands/spec.ts';
import type { LuaEngine } from '#node/lua/engine.ts';
import { ERRORS } from '#node/resp/errors.ts';
import type { ReplyWriter } from '#node/resp/reply.ts';
import type { ShardState } from '#node/session/host.ts';
import type { Runner } from '#node/session/runner.ts';
import { RecentScripts } from './recent-scripts.ts';
import type { ScriptCall } from './script-runner.ts';
import { type Shebang, parseShebang } from './shebang.ts';

type CacheHost = Pick<ShardState, 'limits' | 'lua'>;

/** The limit on scripts cached only by EVAL (as in Redis 7.4), and the limit on all scripts. */
const MAX_EVAL_SCRIPTS = 500;
const MAX_SCRIPTS = 10_000;

interface Script extends Shebang {
  readonly sha1: string;
  readonly source: Uint8Array;
  /** The script was loaded with SCRIPT LOAD. */
  isLoaded: boolean;
  /** The script as compiled in the current interpreter; null if it is not compiled yet. */
  call: ScriptCall | null;
  /** The value of the use counter at the last use, for LRU eviction. */
  usedAt: number;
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
  #engine: LuaEngine | null = null;
  #uses = 0;
  #evalOnlyCount = 0;

  constructor(host: CacheHost, runner: Runner) {
    this.#host = host;
    this.#runner = runner;
  }

  /** The number of cached scripts. */
  get count(): number {
    return this.#scripts.size;
  }

  /** Memory of the interpreter. */
  get interpreterBytes(): number {
    return this.#engine?.bytes.length ?? 0;
  }

  has(sha1: string): boolean {
    return this.#scripts.has(sha1.toLowerCase());
  }

  load(source: Uint8Array, reply: ReplyWriter): string | null {
    return this.#keep(source, true, reply)?.sha1 ?? null;
  }

  runText(context: CommandContext, firstKey: number, keys: number, readOnly: boolean): void {
    const { args, reply } = context;
    let script = this.#texts.find(args.bytes, args.start(1), args.end(1));
    script ??= this.#keep(args.view(1), false, reply);
    if (script !== null) this.#run(context, script, firstKey, keys, readOnly);
  }

  runKnown(context: CommandContext, firstKey: number, keys: number, readOnly: boolean): void {
    const { args, reply } = context;
    let script = this.#names.find(args.bytes, args.start(1), args.end(1));
    if (script === null) {
      script = this.#scripts.get(args.latin1(1).toLowerCase()) ?? null;
      if (script === null) {
        reply.error(ERRORS.noScript);
        return;
      }
      this.#names.remember(args.slice(1), script);
    }
    this.#run(context, script, firstKey, keys, readOnly);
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
    const kept = { sha1, source: source.slice(), isLoaded, usedAt: ++this.#uses };
    const script: Script = { ...declared, ...kept, call: null };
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
      handle = engine.compile(script.source.subarray(script.from), script.sha1);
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
    if (oldest === null) return;
    this.#scripts.delete(oldest.sha1);
    this.textBytes -= oldest.source.length;
    this.#texts.forget(oldest);
    this.#names.forget(oldest);
    if (!oldest.isLoaded) this.#evalOnlyCount--;
    if (oldest.call !== null) this.#engine?.forget(oldest.call.handle);
  }
}
