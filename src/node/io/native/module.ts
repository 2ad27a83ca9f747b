/**
 * Loads the native I/O module once for each thread, and dispatches its events. All events of an event-loop iteration
 * are dispatched first, and then the tasks that wait for the end of input (callback-tasks.ts).
 */
import { constants } from 'node:os';
import { fileURLToPath } from 'node:url';
import { invariant } from '#base/invariant.ts';
import { beginInput, endInput } from '#node/io/callback-tasks.ts';
import { type Binding, DESCRIPTOR_MASK, EVENT } from './binding.ts';

/** Small enough to stay in the CPU's cache. If it fills up, the module delivers the events so far. */
const INPUT_BYTES = 256 * 1024;
const MAX_EVENTS = 1024;

/** The owner of a native socket. */
export interface EventTarget {
  readonly handle: number;
  onEvent(kind: number, input: Uint8Array, start: number, end: number): void;
}

export class NativeModule {
  readonly binding: Binding;
  /** Receives the result of the file write in progress. Null if there is none. */
  onWritten: ((result: number) => void) | null = null;
  /** Indexed by descriptor. */
  readonly #targets: (EventTarget | null)[] = [];
  readonly #input = new Uint8Array(INPUT_BYTES);
  readonly #events = new Int32Array(4 * MAX_EVENTS);

  constructor(binding: Binding) {
    this.binding = binding;
    binding.start(this.#input, this.#events, (count, isLast) => this.#dispatch(count, isLast));
  }

  /** Sends the events of `target.handle` to `target`, instead of to an earlier target. */
  watch(target: EventTarget): void {
    const fd = target.handle & DESCRIPTOR_MASK;
    while (this.#targets.length <= fd) this.#targets.push(null);
    this.#targets[fd] = target;
  }

  /** Closes a watched socket, unless it is closed. Its undelivered events are dropped. */
  close(handle: number): void {
    const fd = handle & DESCRIPTOR_MASK;
    if (this.#targets[fd]?.handle !== handle) return;
    this.#targets[fd] = null;
    this.binding.close(handle);
  }

  #dispatch(count: number, isLast: boolean): void {
    const events = this.#events;
    beginInput();
    for (let at = 0; at < 4 * count; at += 4) {
      const kind = events[at];
      if (kind === EVENT.written) {
        const { onWritten } = this;
        this.onWritten = null;
        onWritten?.(events[at + 2]);
        continue;
      }
      const handle = events[at + 1];
      const target = this.#targets[handle & DESCRIPTOR_MASK];
      if (target?.handle === handle) {
        target.onEvent(kind, this.#input, events[at + 2], events[at + 3]);
      }
    }
    if (isLast) endInput();
  }
}

let loaded: NativeModule | Error | null = null;

/** Returns an error if the module is missing or was built for another system. */
export function loadNativeModule(): NativeModule | Error {
  loaded ??= openNativeModule(fileURLToPath(import.meta.resolve('#node/io/native/io.node')));
  return loaded;
}

/** Loads a separate instance of the module from `path`. */
export function openNativeModule(path: string): NativeModule | Error {
  const module = { exports: {} as Binding };
  try {
    // With RTLD_NOW, a missing symbol is an error here instead of a crash later.
    process.dlopen(module, path, constants.dlopen.RTLD_NOW);
  } catch (error) {
    const message = `could not load the native I/O module: ${(error as Error).message}`;
    return Object.assign(new Error(message), { code: 'NATIVE_MODULE' });
  }
  return new NativeModule(module.exports);
}

/** Returns the module, which a thread of this process must have loaded before. */
export function nativeModule(): NativeModule {
  const module = loadNativeModule();
  invariant(!(module instanceof Error), 'the native path is chosen only if its module loads');
  return module;
}
