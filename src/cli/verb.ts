/** Defines the interface of a `holdfast` subcommand, the exit codes, and the errors that map to them. */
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

/** Returns the flags of both forms of a subcommand. */
export function optionsOf({ options, local }: Verb): ParseArgsOptionsConfig {
  return { ...options, ...local?.verb.options };
}

/** Returns the name that the user typed. With only the kubectl plugin installed, `holdfast` is not on the PATH. */
export function programName(): string {
  return process.env['HOLDFAST_CALLED'] ?? 'holdfast';
}

/** The parsed flags, by long name. */
export type GivenOptions = Readonly<Record<string, OptionValue | OptionValue[] | undefined>>;
type OptionValue = string | boolean;

/** Exit codes. Scripts depend on these values. */
export const EXIT = {
  fine: 0,
  /** The operation failed, or the inspected object is unhealthy. */
  failed: 1,
  /** The command line is invalid. */
  usage: 2,
  /** The state is unknown: Kubernetes is unreachable, the object does not exist, or a permission is missing. */
  unknown: 3,
} as const;

/** An invalid command line. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** An expected failure, which is printed without a stack trace. */
export class VerbError extends Error {
  override readonly name = 'VerbError';
  readonly exitCode: number;

  constructor(message: string, exitCode: number = EXIT.failed) {
    super(message);
    this.exitCode = exitCode;
  }
}
