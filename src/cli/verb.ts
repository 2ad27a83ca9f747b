/** What `holdfast` can do: each verb is one word of the command line, in a file of its own. */
import type { ParseArgsOptionsConfig } from 'node:util';

export interface Verb {
  /** How it is called, without `holdfast`. */
  readonly synopsis: string;
  /** What it does and what its options mean, for the usage. */
  readonly help: string;
  readonly options: ParseArgsOptionsConfig;
  /** What the same word means for clusters on this machine: with so many operands, or an option that only it has. */
  readonly local?: { readonly verb: Verb; readonly leastOperands: number };
  run(options: GivenOptions, operands: readonly string[]): Promise<void>;
}

/** Those of both its forms. */
export function optionsOf({ options, local }: Verb): ParseArgsOptionsConfig {
  return { ...options, ...local?.verb.options };
}

/** As it was typed: who has only the plugin has no `holdfast`. */
export function programName(): string {
  return process.env['HOLDFAST_CALLED'] ?? 'holdfast';
}

/** By name, of those that the verb has. */
export type GivenOptions = Readonly<Record<string, OptionValue | OptionValue[] | undefined>>;
type OptionValue = string | boolean;

/** Exit codes, which scripts go by. */
export const EXIT = {
  fine: 0,
  /** It was done and went wrong, or what was asked about is not well. */
  failed: 1,
  /** A wrong command line. */
  usage: 2,
  /** Nothing was found out: no access, no such object, a right that is missing. */
  unknown: 3,
} as const;

/** A wrong command line. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** The message says all that there is to say. */
export class VerbError extends Error {
  override readonly name = 'VerbError';
  readonly exitCode: number;

  constructor(message: string, exitCode: number = EXIT.failed) {
    super(message);
    this.exitCode = exitCode;
  }
}
