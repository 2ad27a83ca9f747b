/** Declares the process-level dependencies of vector indexes. */

export interface VectorPlatform {
  /** vectors.wasm, compiled on first use; null if it is unavailable. */
  readonly program: WebAssembly.Module | null;
  /** If null, the command thread links the nodes. */
  readonly threads: LinkThreads | null;
  /** The seed of vector hashes. Clients must not be able to predict it. */
  readonly hashSeed: number;
  /** The limit of one index's memory, up to 4 GiB. */
  readonly maxIndexBytes: number;
}

/** A request to link or repair the first `count` nodes in the batch of a workspace. */
export interface LinkJob {
  readonly program: WebAssembly.Module;
  readonly memory: WebAssembly.Memory;
  readonly workspace: number;
  readonly count: number;
}

export interface LinkThreads {
  /** {@link run} may be called. */
  readonly hasCapacity: boolean;
  /** A thread has failed, and no job has succeeded since. */
  readonly isFailing: boolean;
  /** Calls `done` once no thread uses the workspace, and never synchronously. */
  run(job: LinkJob, done: (isComplete: boolean) => void): void;
  /** Returns a memory that is no longer used to the system. */
  release(memory: WebAssembly.Memory): void;
}
