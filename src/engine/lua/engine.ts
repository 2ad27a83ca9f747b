/**
 * Runs Lua scripts and functions in Redis' own interpreter and libraries, compiled to WebAssembly.
 *
 * Data is copied to and from the interpreter through the exchange buffer, an area of its WebAssembly memory that both
 * sides use. The arguments of redis.call are not copied: they are read in place from that memory. The memory may grow
 * in any call into the interpreter, which invalidates all typed arrays over it, so read `bytes` again after each call.
 */
import { latin1, text, utf8 } from '#base/bytes.ts';
import { copyBytes, viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { writeDouble } from '#protocol/resp/double.ts';
import { requireStack } from './stack.ts';

/** The services that scripts use outside the interpreter. */
export interface LuaHost {
  /**
   * Implements redis.call and redis.pcall. Argument i is memory[ranges[at + 2i], ranges[at + 2i + 1]). The reply,
   * including an error reply, is stored in `reply` in the protocol that the script requested. This method must not call
   * the engine. Returns true if {@link check} should be called immediately.
   */
  call(memory: Uint8Array, ranges: Int32Array, at: number, count: number, protocol: 2 | 3): boolean;
  /** The RESP reply, valid until the next call. */
  readonly reply: { readonly view: DataView; readonly length: number };
  /**
   * Implements redis.acl_check_cmd. Returns whether the caller may run the command, or 'unknown' if it does not exist.
   */
  mayRun(
    memory: Uint8Array,
    ranges: Int32Array,
    at: number,
    count: number,
  ): 'yes' | 'no' | 'unknown';
  /**
   * Called every 10,000 instructions, 20 commands or comparable work in C. 'kill' ends the script, and no pcall catches
   * that; if C code is running and does not return, the engine throws. 'pause' has no effect below a C function such as
   * table.sort, a metamethod, an iterator or an error handler: the script continues, and this is called again.
   */
  check(): 'go-on' | 'kill' | 'pause';
  /** redis.log; `level` is 0 (debug) to 3 (warning). */
  log(level: number, text: string): void;
  /** 40 lower-case hexadecimal digits. */
  sha1(bytes: Uint8Array): string;
}

/** The flags that a function, or a script's shebang line, can declare. Flag i is bit i. api.c has the same list. */
export const SCRIPT_FLAGS = [
  'no-writes',
  'allow-oom',
  'allow-stale',
  'no-cluster',
  'allow-cross-slot-keys',
] as const;

/** A function that a library has registered. */
export interface LuaFunction {
  readonly name: string;
  readonly description: Uint8Array | null;
  /** Bits, see {@link SCRIPT_FLAGS}. */
  readonly flags: number;
  /** For {@link LuaEngine.run}. */
  readonly handle: number;
}

/**
 * The result of a run. A reply is available unless the run is 'paused'. It is an error reply if the run 'failed', or if
 * it failed after the memory limit had refused an allocation or the reply ('out-of-memory'). A script that caught such
 * an error and then returned has 'recovered'.
 */
export type LuaOutcome = 'done' | 'failed' | 'paused' | 'out-of-memory' | 'recovered';

export interface LuaOptions {
  readonly limitBytes: number;
  /** The value of redis.REDIS_VERSION. */
  readonly version: string;
  /** If present, scripts also have the tables `server` and `os`, as in Valkey 8. */
  readonly server?: {
    readonly name: string;
    readonly version: string;
    /** Implements os.clock. */
    readonly clockSeconds: () => number;
  };
}

/** The interpreter's exports; see shim/engine.c. */
interface Exports {
  readonly memory: WebAssembly.Memory;
  _initialize(): void;
  reserve(size: number): number;
  border(): number;
  used(): number;
  start(identityLength: number, limit: number): number;
  borrow(bytes: number): void;
  compile(sourceLength: number, nameLength: number): number;
  load(sourceLength: number): number;
  forget(handle: number): void;
  run(handle: number, keys: number, others: number, protocol: number): number;
  resume(): number;
  abandon(): void;
}

/** redis.log truncates longer messages, as in Redis. */
const MAX_LOGGED_BYTES = 1024;

const OUTCOMES: readonly LuaOutcome[] = ['done', 'failed', 'paused', 'out-of-memory', 'recovered'];
const CHECKS = { 'go-on': 0, kill: 1, pause: 2 } as const;
const ALLOWED = { no: 0, yes: 1, unknown: -1 } as const;

/**
 * One interpreter with its own memory, which never shrinks. To free the memory, discard the engine and create a new
 * one.
 */
export class LuaEngine {
  /** The interpreter's memory. After a call that produces a reply, the reply is bytes[replyStart, replyEnd). */
  bytes = new Uint8Array(0);
  replyStart = 0;
  replyEnd = 0;
  #view = new DataView(this.bytes.buffer);
  #ranges = new Int32Array(0);
  /** It stays 'running' when a run has thrown. */
  #state: 'idle' | 'running' | 'paused' = 'idle';
  /** True if the host's `check` has not been called since the script resumed. */
  #hasResumed = false;
  #registered: LuaFunction[] = [];
  #borrowedBytes = 0;
  /** The memory limit for all scripts together. */
  readonly limitBytes: number;
  readonly #host: LuaHost;
  readonly #lua: Exports;
  /**
   * The index in #ranges of three words that describe the exchange buffer: its address, its size, and the reply length.
   */
  readonly #exchangeBuffer: number;

  constructor(program: WebAssembly.Module, host: LuaHost, options: LuaOptions) {
    const { version, server } = options;
    this.#host = host;
    this.limitBytes = options.limitBytes;
    const imports = {
      call: (count: number, ranges: number, protocol: number) =>
        this.#call(count, ranges, protocol === 3 ? 3 : 2) ? 1 : 0,
      mayRun: (count: number, ranges: number) => {
        this.#refresh();
        return ALLOWED[host.mayRun(this.bytes, this.#ranges, ranges >> 2, count)];
      },
      check: () => {
        // The interpreter also works while it starts or frees a script.
        const answer = this.#state === 'running' ? host.check() : 'go-on';
        const goesOn = this.#hasResumed && answer === 'pause';
        this.#hasResumed = false;
        return CHECKS[goesOn ? 'go-on' : answer];
      },
      requireStack,
      log: (level: number, at: number, length: number) => {
        this.#refresh();
        host.log(level, text(this.bytes, at, at + Math.min(length, MAX_LOGGED_BYTES)));
      },
      sha1: (at: number, length: number, to: number) => {
        this.#refresh();
        this.bytes.set(utf8(host.sha1(this.bytes.subarray(at, at + length))), to);
      },
      double: (value: number, to: number) => {
        this.#refresh();
        return writeDouble(this.bytes, to, value) - to;
      },
      clock: () => server?.clockSeconds() ?? 0,
      register: this.#register.bind(this),
    };
    const instance = new WebAssembly.Instance(program, {
      host: imports,
      wasi_snapshot_preview1: NO_SYSTEM,
    });
    this.#lua = instance.exports as Exports;
    this.#lua._initialize();
    this.#exchangeBuffer = this.#lua.border() >> 2;
    const identity = utf8(
      server === undefined ? version : `${version} ${server.name} ${server.version}`,
    );
    this.#put(identity, 0);
    const stage = this.#lua.start(identity.length, options.limitBytes);
    invariant(stage === 0, `Lua failed to start at stage ${stage}`);
  }

  /** Lets the following runs exceed {@link limitBytes} by this much. */
  borrow(bytes: number): void {
    if (bytes !== this.#borrowedBytes) this.#lua.borrow(bytes);
    this.#borrowedBytes = bytes;
  }

  /** Bytes that Lua holds; its memory, `bytes.length`, is larger. */
  get usedBytes(): number {
    return this.#lua.used();
  }

  /** True while a script is paused. Nothing else can be compiled or run until it ends. */
  get paused(): boolean {
    return this.#state === 'paused';
  }

  /** The functions of the library that was loaded last. */
  get registered(): readonly LuaFunction[] {
    return this.#registered;
  }

  /**
   * Compiles a script whose shebang line the caller has removed, preserving line numbers. Returns a handle, or 0 with
   * the error as the reply. `name` is the script's SHA-1 and appears in errors. Throws as {@link run} does.
   */
  compile(source: Uint8Array, name: string): number {
    this.#assertIdle();
    const label = utf8(name);
    this.#reserve(source.length + label.length);
    this.#put(source, 0);
    this.#put(label, source.length);
    this.#state = 'running';
    const handle = this.#lua.compile(source.length, label.length);
    this.#state = 'idle';
    if (handle === 0) this.#replied();
    return handle;
  }

  /** Frees a script or function. */
  forget(handle: number): void {
    this.#lua.forget(handle);
  }

  /**
   * Runs the source of a library, without its shebang line, and stores its functions in `registered`. On failure,
   * returns false with the error as the reply and registers no functions.
   */
  load(source: Uint8Array): boolean {
    this.#assertIdle();
    this.#registered = [];
    this.#put(source, 0);
    this.#state = 'running';
    const failed = this.#lua.load(source.length);
    this.#state = 'idle';
    if (failed === 0) return true;
    for (const { handle } of this.#registered) this.#lua.forget(handle);
    this.#registered = [];
    this.#replied();
    return false;
  }

  /**
   * Runs a script or function. The `keys` arguments starting at args[firstKey] are its keys, and the rest are its other
   * arguments. They are passed as KEYS and ARGV, or as the two parameters of a function. `protocol` is the client's
   * RESP version.
   *
   * Throws if the host throws or the interpreter traps, which a script can cause, for example by a stack overflow. The
   * caller must then discard this engine and create a new one.
   */
  run(
    handle: number,
    args: Arguments,
    firstKey: number,
    keys: number,
    protocol: 2 | 3,
  ): LuaOutcome {
    this.#assertIdle();
    const count = args.count - firstKey;
    let total = 8 * count;
    for (let i = 0; i < count; i++) total += args.length(firstKey + i);
    const base = this.#reserve(total);
    const from = viewOf(args.bytes);
    let at = 8 * count;
    for (let i = 0; i < count; i++) {
      const length = args.length(firstKey + i);
      copyBytes(this.#view, base + at, from, args.start(firstKey + i), length);
      this.#ranges[(base >> 2) + 2 * i] = at;
      at += length;
      this.#ranges[(base >> 2) + 2 * i + 1] = at;
    }
    this.#state = 'running';
    return this.#outcome(this.#lua.run(handle, keys, count - keys, protocol));
  }

  /** Resumes the paused run. The host's first `check` can kill the run but not pause it again. */
  resume(): LuaOutcome {
    invariant(this.#state === 'paused', 'no script is paused');
    this.#state = 'running';
    this.#hasResumed = true;
    return this.#outcome(this.#lua.resume());
  }

  /** Ends the run that was paused, without a reply. */
  abandon(): void {
    invariant(this.#state === 'paused', 'no script is paused');
    this.#state = 'idle';
    this.#lua.abandon();
  }

  #assertIdle(): void {
    invariant(this.#state === 'idle', `a script is ${this.#state}`);
  }

  #outcome(code: number): LuaOutcome {
    this.#state = code === 2 ? 'paused' : 'idle';
    if (code !== 2) this.#replied();
    return OUTCOMES[code];
  }

  /** Sets the reply range to the content of the exchange buffer. */
  #replied(): void {
    this.#refresh();
    this.replyStart = this.#ranges[this.#exchangeBuffer];
    this.replyEnd = this.replyStart + this.#ranges[this.#exchangeBuffer + 2];
  }

  /** Ensures that the exchange buffer holds at least `size` bytes, and returns its address. */
  #reserve(size: number): number {
    this.#refresh();
    if (this.#ranges[this.#exchangeBuffer + 1] >= size) return this.#ranges[this.#exchangeBuffer];
    const start = this.#lua.reserve(size);
    this.#refresh();
    return start;
  }

  #call(count: number, ranges: number, protocol: 2 | 3): boolean {
    this.#refresh();
    const checksNow = this.#host.call(this.bytes, this.#ranges, ranges >> 2, count, protocol);
    const { view, length } = this.#host.reply;
    const to = this.#reserve(length + 1);
    copyBytes(this.#view, to, view, 0, length);
    this.bytes[to + length] = 0;
    return checksNow;
  }

  #register(
    name: number,
    nameLength: number,
    description: number,
    descriptionLength: number,
    flags: number,
    handle: number,
  ): number {
    this.#refresh();
    const called = latin1(this.bytes, name, name + nameLength);
    if (this.#registered.some((other) => other.name === called)) return 0;
    const descriptionText =
      description === 0 ? null : this.bytes.slice(description, description + descriptionLength);
    this.#registered.push({ name: called, description: descriptionText, flags, handle });
    return 1;
  }

  /** Writes to the exchange buffer. */
  #put(source: Uint8Array, at: number): void {
    const base = this.#reserve(at + source.length);
    this.bytes.set(source, base + at);
  }

  /** Recreates the views if the memory has grown, which leaves the old views with length 0. */
  #refresh(): void {
    if (this.bytes.length !== 0) return;
    const { buffer } = this.#lua.memory;
    this.bytes = new Uint8Array(buffer);
    this.#view = new DataView(buffer);
    this.#ranges = new Int32Array(buffer);
  }
}

/** The C library imports these system calls. All of them fail with ENOSYS. */
const ENOSYS = 52;
const NO_SYSTEM = Object.fromEntries(
  [
    'fd_close',
    'fd_prestat_dir_name',
    'fd_prestat_get',
    'fd_read',
    'fd_seek',
    'fd_write',
    'proc_exit',
  ].map((name) => [name, () => ENOSYS]),
);
