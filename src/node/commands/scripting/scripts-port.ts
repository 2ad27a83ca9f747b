/** Scripts as commands see them; implemented by `#node/session`. */
import type { CommandContext } from '#node/commands/spec.ts';
import type { Arguments } from '#node/resp/arguments.ts';
import type { ReplyWriter } from '#node/resp/reply.ts';

/** What SCRIPT KILL and FUNCTION KILL could do; `other-kind`: it takes the other one of them. */
export type KillOutcome = 'killed' | 'no-script' | 'other-kind';

/** A script or function that runs and is paused. */
export interface RunningScript {
  /** Null for a script. */
  readonly functionName: string | null;
  /** What called it. */
  readonly command: Arguments;
  readonly forMs: number;
}

export interface ScriptsPort {
  /** Is the script with this SHA-1 kept here? 40 hexadecimal digits, in any case. */
  has(sha1: string): boolean;
  /**
   * Compiles a script, unless it is known, to keep it for longer than what EVAL brings; its SHA-1, or null with the
   * error as the reply.
   */
  load(source: Uint8Array, reply: ReplyWriter): string | null;
  /**
   * Runs the script whose text is argument 1, as a part of the running command, and writes its reply. KEYS are `keys`
   * arguments from `firstKey` on, ARGV the rest.
   */
  runText(context: CommandContext, firstKey: number, keys: number, readOnly: boolean): void;
  /** As {@link runText}, by the SHA-1 that argument 1 is; NOSCRIPT when there is none. */
  runKnown(context: CommandContext, firstKey: number, keys: number, readOnly: boolean): void;
  /** Forgets all scripts. */
  flush(): void;
  kill(): KillOutcome;
}
