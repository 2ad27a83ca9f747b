/**
 * The interpreter shares the JavaScript stack, and a script can fill it: a pattern match recurses once for each item,
 * and an error handler runs on top of that recursion. The interpreter can be discarded after an overflow, but a
 * command that is interrupted halfway cannot be undone, so it must not start on a nearly full stack.
 */

/** The deepest command, FT.AGGREGATE with an expression at its limits, needs almost 300 KiB. */
export const RESERVED_BYTES = 512 * 1024;
const SLOT_BYTES = 8;

let slots: readonly number[] | null = null;

function ignore(): void {}

/** Throws a RangeError unless the stack has room for a command. It takes far longer than most commands. */
export function requireStack(): void {
  slots ??= Array.from({ length: RESERVED_BYTES / SLOT_BYTES }, () => 0);
  // V8 pushes each argument, and has no cheaper way to measure its stack.
  Reflect.apply(ignore, undefined, slots);
}
