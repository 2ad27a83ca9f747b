/** The interface through which commands cache and run Lua scripts. `#node/session` implements it. */
import type { CommandContext } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';

export const SHA1_LENGTH = 40;

/** The result of SCRIPT KILL or FUNCTION KILL. `other-kind` means that the other of the two commands is required. */
export type KillOutcome = 'killed' | 'no-script' | 'other-kind';

/** A running script or function that is currently paused. */
export interface RunningScript {
  /** Null for a script. */
  readonly functionName: string | null;
  /** The command that called it. */
  readonly command: Arguments;
  readonly forMs: number;
}

export interface ScriptsPort {
  /** Returns the text of the script with this SHA-1 (40 hexadecimal digits, in any case); null if it is unknown. */
  sourceOf(sha1: string): Uint8Array | null;
  /** Returns the flags in a script's shebang line; null if it has no valid one. */
  flagsOf(source: Uint8Array): number | null;
  /**
   * Compiles a script unless it is already cached, retains it longer than scripts cached by EVAL, and stores it in
   * the shard. Returns its SHA-1, or null after writing an error.
   */
  load(source: Uint8Array, reply: ReplyWriter): string | null;
  /**
   * Runs the script in argument 1 as part of the running command and writes its reply. KEYS is the `keys` arguments
   * starting at `firstKey`; ARGV is the remaining arguments.
   */
  runText(context: CommandContext, firstKey: number, keys: number, readOnly: boolean): void;
  /** Like {@link runText}, but argument 1 is a SHA-1. Replies with NOSCRIPT if the script is unknown. */
  runKnown(context: CommandContext, firstKey: number, keys: number, readOnly: boolean): void;
  /** Empties the script cache. A primary also deletes the shard's stored scripts. */
  flush(): void;
  kill(): KillOutcome;
}
