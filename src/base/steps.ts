/**
 * Long work as a generator that yields after about a quarter of a millisecond. Any command may run between two steps.
 * The caller may end the generator early, so it releases its resources in `finally`.
 */
export type Steps<Result> = Generator<void, Result, void>;

/** Runs all steps without a pause. */
export function complete<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}
