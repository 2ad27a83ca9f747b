/**
 * Assertions for conditions that hold unless Holdfast has a bug. A violation stops the process, because a member that
 * continues in an unknown state could acknowledge a write that is not durable. Invalid input and environment failures
 * are not invariant violations: they are returned as values or thrown as `Error`s with a `code`.
 */

/** Thrown by {@link invariant}. Only the top-level handler of the process may catch it. */
export class InvariantError extends Error {
  readonly code = 'INVARIANT';
}

/** Throws {@link InvariantError} when `condition` is false. */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new InvariantError(`invariant broken: ${message}`);
}

/** Marks code that the type checker proves unreachable, such as the default case of an exhaustive switch. */
export function unreachable(value: never): never {
  throw new InvariantError(`invariant broken: unexpected ${String(value)}`);
}
