/** Accesses the arguments and results in a `Workspace` of kernel/layout.h. */

export const BATCH_LENGTH = 4096;

export class Workspace {
  readonly address: number;
  /** Node numbers. */
  readonly batch: Uint32Array;
  /** A lower bound of the distance of each node in the batch. */
  readonly bounds: Float64Array;

  /** Views of a shared memory stay valid when it grows. */
  constructor({ buffer }: WebAssembly.Memory, address: number) {
    this.address = address;
    this.batch = new Uint32Array(buffer, address, BATCH_LENGTH);
    this.bounds = new Float64Array(buffer, address + this.batch.byteLength, BATCH_LENGTH);
  }
}
