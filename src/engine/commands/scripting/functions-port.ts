/** The interface through which commands load and call function libraries. `#node/session` implements it. */
import type { CommandContext } from '#engine/commands/spec.ts';
import type { Library } from '#storage/keyspace/libraries.ts';
import type { LuaFunction } from '#engine/lua/engine.ts';
import type { KillOutcome, RunningScript } from './scripts-port.ts';

/** A library and the functions that it registered. */
export interface LoadedLibrary {
  readonly library: Library;
  readonly functions: readonly LuaFunction[];
}

/**
 * How existing libraries are treated when new ones are added. `load`: a library with the same name is an error.
 * `append`: the same, with the error text of FUNCTION RESTORE. `replace`: a library with the same name is replaced.
 * `flush`: all existing libraries are deleted.
 */
export type LoadPolicy = 'load' | 'append' | 'replace' | 'flush';

export interface FunctionsPort {
  /** All libraries. */
  all(): readonly LoadedLibrary[];
  /** The total number of functions in all libraries. */
  readonly count: number;
  /** Adds the libraries with these sources, either all or none. Returns an error message on failure. */
  add(sources: readonly Uint8Array[], policy: LoadPolicy): readonly LoadedLibrary[] | string;
  /**
   * Returns true if a function has this name, ignoring case. Without an interpreter it is always true, and
   * {@link run} reports the error.
   */
  has(name: string): boolean;
  /** Returns the flags of a function; null if it does not exist. */
  flagsOf(name: string): number | null;
  /**
   * Calls an existing function as part of the running command and writes its reply. The function's first parameter is
   * the `keys` arguments starting at `firstKey`; its second parameter is the remaining arguments.
   */
  run(
    context: CommandContext,
    name: string,
    firstKey: number,
    keys: number,
    readOnly: boolean,
  ): void;
  /** The running function or script, if any. */
  readonly running: RunningScript | null;
  kill(): KillOutcome;
}
