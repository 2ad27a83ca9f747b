/** Declares the handlers of procedures, and the input checks that they share. */
import * as v from 'valibot';
import { ManagementError } from '#management/errors.ts';

export interface Handler<Input = unknown, Output = unknown> {
  readonly input: v.GenericSchema<unknown, Input>;
  run(input: Input): Promise<Output> | Output;
}

/** One handler for each of the procedures `P`. */
export type Handlers<P> = {
  readonly [Name in keyof P]: P[Name] extends (input: infer Input) => infer Output
    ? Handler<Input, Output>
    : never;
};

/** Names become parts of API paths, so '', `.` and `..` must not pass. */
export const NAME = v.pipe(
  v.string(),
  v.regex(
    /^[a-z0-9][-.a-z0-9]{0,252}$/,
    'must be up to 253 lower-case letters, digits, "-" and ".", and start with a letter or digit',
  ),
);

/** The entries of a `Scope`. The namespace '' means all namespaces. */
export const SCOPE = { namespace: v.union([v.literal(''), NAME]) };
/** The entries of an `ObjectName`. */
export const OBJECT_NAME = { namespace: NAME, name: NAME };

/** Guards a destructive action. */
export function requireConfirmation(name: string, typed: string): void {
  if (typed !== name) throw new ManagementError('invalid-argument', `type ${name} to confirm`);
}
