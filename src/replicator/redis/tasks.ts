/** Runs concurrent tasks so that none outlives the call. */

type Task = (signal: AbortSignal) => Promise<void>;

/** Aborts the other tasks when the first one ends. */
export function runTogether(signal: AbortSignal, tasks: readonly Task[]): Promise<void> {
  return run(signal, tasks, (running) => Promise.race(running));
}

/** Aborts the other tasks when the first one fails. */
export function runAll(signal: AbortSignal, tasks: readonly Task[]): Promise<void> {
  return run(signal, tasks, (running) => Promise.all(running));
}

async function run(
  signal: AbortSignal,
  tasks: readonly Task[],
  wait: (running: Promise<void>[]) => Promise<unknown>,
): Promise<void> {
  signal.throwIfAborted();
  const controller = new AbortController();
  const running = tasks.map((task) => task(AbortSignal.any([signal, controller.signal])));
  try {
    await wait(running);
  } finally {
    controller.abort();
    await Promise.allSettled(running);
  }
}
