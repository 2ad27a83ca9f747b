/**
 * Runs tasks when the current I/O callback ends, like `process.nextTick` but without its cost. Node allocates an object
 * for each tick and enters JavaScript a second time to run the queue, which adds about a tenth to a commit.
 *
 * The callbacks of the commit path bracket their work with {@link beginCallback} and {@link endCallback}. A task that
 * is queued outside such a bracket uses `process.nextTick`. An exception inside a bracket must end the thread.
 */
const tasks: ((() => void) | null)[] = [];
let taskCount = 0;
let depth = 0;

/** Runs `task` after the current callback and the tasks queued so far, before any more input is read. */
export function afterCallback(task: () => void): void {
  if (depth === 0) process.nextTick(task);
  else tasks[taskCount++] = task;
}

export function beginCallback(): void {
  depth++;
}

/** Runs the queued tasks, including those that they queue, unless this bracket is inside another one. */
export function endCallback(): void {
  if (depth === 1) {
    for (let at = 0; at < taskCount; at++) {
      const task = tasks[at];
      tasks[at] = null;
      task?.();
    }
    taskCount = 0;
  }
  depth--;
}

/** True while the native module delivers the input of an event-loop iteration. */
let isReading = false;
const inputTasks: ((() => void) | null)[] = [];
let inputTaskCount = 0;

/**
 * Runs `task` when all input of this event-loop iteration has been read, like `setImmediate`. On the native path, it
 * runs in the callback that delivered the input.
 */
export function afterInput(task: () => void): void {
  if (isReading) inputTasks[inputTaskCount++] = task;
  else setImmediate(task);
}

/** It may be called several times before {@link endInput}, which must follow in the same event-loop iteration. */
export function beginInput(): void {
  isReading = true;
}

export function endInput(): void {
  isReading = false;
  for (let at = 0; at < inputTaskCount; at++) {
    const task = inputTasks[at];
    inputTasks[at] = null;
    task?.();
  }
  inputTaskCount = 0;
}
