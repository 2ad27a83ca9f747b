/** Defines the interface of a `holdfast` subcommand, the exit codes, and the errors that map to them. */

/** A flag, as `parseArgs` reads it and the help describes it. All help texts may contain Markdown code spans. */
export type Flag = { readonly short?: string; readonly help: string } & (
  | { readonly type: 'boolean' }
  | {
      readonly type: 'string';
      /** True if the flag may be repeated. */
      readonly multiple?: boolean;
      /** The placeholder for the value, such as `NAME`. */
      readonly value: string;
      /** Describes the default. It is not named `default`, which `parseArgs` would apply. */
      readonly fallback: string;
    }
);

/** Flags by long name. */
export type Flags = Readonly<Record<string, Flag>>;

/** One way to call a subcommand. Some subcommands have two: for Kubernetes and for local mode. */
export interface CommandForm {
  /** The usage line, without the program name. */
  readonly synopsis: string;
  /** Paragraphs, which the help wraps. */
  readonly description: readonly string[];
  readonly options: Flags;
  /** Command lines, without the program name. */
  readonly examples: readonly string[];
  run(options: ParsedFlags, operands: readonly string[]): Promise<void>;
}

export interface Subcommand extends CommandForm {
  readonly group: 'local' | 'inspect' | 'operate' | 'backup' | 'migrate' | 'other';
  /** One line for the top-level help. */
  readonly summary: string;
  /** The form for local mode. It is selected by at least `leastOperands` operands, or by a flag that only it has. */
  readonly local?: { readonly form: CommandForm; readonly minOperands: number };
}

/** Returns the flags of both forms of a subcommand. */
export function optionsOf({ options, local }: Subcommand): Flags {
  return { ...options, ...local?.form.options };
}

/** Returns the name that the user typed. With only the kubectl plugin installed, `holdfast` is not on the PATH. */
export function programName(): string {
  return process.env['HOLDFAST_CALLED'] ?? 'holdfast';
}

/** The parsed flags, by long name. */
export type ParsedFlags = Readonly<Record<string, OptionValue | OptionValue[] | undefined>>;
type OptionValue = string | boolean;

/** Exit codes. Scripts depend on these values. */
export const EXIT = {
  success: 0,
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
export class CommandError extends Error {
  override readonly name = 'VerbError';
  readonly exitCode: number;

  constructor(message: string, exitCode: number = EXIT.failed) {
    super(message);
    this.exitCode = exitCode;
  }
}
