/** Owns the shared WebAssembly memory of one index, and the command thread's kernel instance for it. */
import { instantiate, type Kernel } from './kernel.ts';
import { METRICS, type VectorOptions } from './options.ts';
import type { VectorPlatform } from './platform.ts';
import { Workspace } from './workspace.ts';

const PAGE_BYTES = 1 << 16;
/** Must match kernel/clang.rsp. */
const INITIAL_PAGES = 2;
/** With so few dimensions, neighbors can be closer together than 8 bits resolve, and codes would save little. */
const MAX_UNQUANTIZED_DIMENSIONS = 32;
/** The fraction of the memory that nodes may fill. The rest remains for workspaces. */
const NODE_FRACTION = 15 / 16;

export class IndexMemory {
  readonly program: WebAssembly.Module;
  readonly shared: WebAssembly.Memory;
  readonly kernel: Kernel;
  readonly input: Float32Array;
  readonly center: Float32Array;
  readonly isQuantized: boolean;
  readonly nodeBytes: number;
  /** A workspace for operations that do not pause. */
  readonly scratch: Workspace;
  /** The highest allocated node number. */
  lastNode = 0;
  /** The filter of the search whose step is running. */
  filter: { passes(node: number): boolean } | null = null;
  /** The bytes that do not depend on the number of nodes. */
  overheadBytes = INITIAL_PAGES * PAGE_BYTES;
  readonly #inputBytes: Uint8Array;
  readonly #alignedBytes: Uint8Array;
  readonly #maxNodes: number;
  readonly #idle: Workspace[] = [];

  /** Returns null if the kernel is unavailable or memory runs out. */
  static create(
    { program, maxIndexBytes }: VectorPlatform,
    options: VectorOptions,
  ): IndexMemory | null {
    try {
      return program === null ? null : new IndexMemory(program, maxIndexBytes, options);
    } catch (error) {
      if (error instanceof RangeError) return null;
      throw error;
    }
  }

  private constructor(program: WebAssembly.Module, maxBytes: number, options: VectorOptions) {
    this.program = program;
    this.shared = new WebAssembly.Memory({
      initial: INITIAL_PAGES,
      maximum: maxBytes / PAGE_BYTES,
      shared: true,
    });
    this.kernel = instantiate(program, this.shared, (node) => (this.filter?.passes(node) ? 1 : 0));
    this.isQuantized = options.dimensions > MAX_UNQUANTIZED_DIMENSIONS;
    const scratch = this.#configure(options) ? this.#allocateWorkspace() : null;
    if (scratch === null) throw new RangeError('cannot allocate memory for a vector index');
    this.scratch = scratch;
    this.input = new Float32Array(this.shared.buffer, this.kernel.input(), options.dimensions);
    this.#inputBytes = this.bytesAt(this.input.byteOffset, this.input.byteLength);
    this.#alignedBytes = new Uint8Array(this.input.byteLength);
    this.center = new Float32Array(this.shared.buffer, this.kernel.center(), options.dimensions);
    this.nodeBytes = this.kernel.nodeBytes();
    this.#maxNodes = (maxBytes * NODE_FRACTION) / this.nodeBytes;
  }

  bytesAt(address: number, length: number): Uint8Array {
    return new Uint8Array(this.shared.buffer, address >>> 0, length);
  }

  wordsAt(address: number, length: number): Uint32Array {
    return new Uint32Array(this.shared.buffer, address >>> 0, length);
  }

  /** Returns the number of a new node, or 0 if memory runs out. */
  allocateNode(): number {
    if (this.lastNode >= this.#maxNodes || this.kernel.allocateNode(this.lastNode + 1) === 0)
      return 0;
    return ++this.lastNode;
  }

  /** Returns a workspace for a traversal, or null if memory runs out. */
  acquire(): Workspace | null {
    const workspace = this.#idle.pop() ?? this.#allocateWorkspace();
    if (workspace === null) return null;
    if (this.kernel.reserveVisited(workspace.address, this.lastNode) === 1) return workspace;
    this.release(workspace);
    return null;
  }

  release(workspace: Workspace): void {
    this.#idle.push(workspace);
  }

  /** Two copies are faster than one, because V8 copies an unaligned source to shared memory byte by byte. */
  setInputBytes(bytes: Uint8Array): void {
    this.#alignedBytes.set(bytes);
    this.#inputBytes.set(this.#alignedBytes);
  }

  setQuery({ address }: Workspace, query: Float32Array): void {
    this.input.set(query);
    this.kernel.setQuery(address);
    this.kernel.encodeQuery(address);
  }

  distance(a: Float32Array, b: Float32Array): number {
    this.input.set(a);
    this.kernel.setQuery(this.scratch.address);
    this.input.set(b);
    return this.kernel.distanceToInput(this.scratch.address);
  }

  #configure(options: VectorOptions): boolean {
    const result = this.kernel.configure(
      options.dimensions,
      METRICS.indexOf(options.metric),
      options.algorithm === 'HNSW' ? options.m : 0,
      options.efConstruction,
      Number(this.isQuantized),
      Number(options.storesVectors),
    );
    return result === 1;
  }

  #allocateWorkspace(): Workspace | null {
    const address = this.kernel.allocateWorkspace() >>> 0;
    if (address === 0) return null;
    this.overheadBytes += this.kernel.workspaceBytes();
    return new Workspace(this.shared, address);
  }
}
