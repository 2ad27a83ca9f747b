/**
 * Declares the parts of the WebAssembly API that Holdfast uses. TypeScript declares them only in its browser libraries.
 */
declare namespace WebAssembly {
  interface Module {
    readonly [Symbol.toStringTag]: 'WebAssembly.Module';
  }

  interface Instance {
    readonly exports: unknown;
  }

  interface Memory {
    readonly buffer: ArrayBuffer;
  }

  type Imports = Record<string, Record<string, Memory | ((...args: number[]) => number | void)>>;

  const Memory: new (pages: { initial: number; maximum: number; shared: boolean }) => Memory;
  const Module: new (bytes: Uint8Array) => Module;
  const Instance: new (module: Module, imports: Imports) => Instance;
}
