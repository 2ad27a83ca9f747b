/** A deterministic platform without threads. It needs vectors.wasm, which `npm run setup` builds. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { VectorPlatform } from '#node/vectors/platform.ts';

let program: WebAssembly.Module | null = null;

export const testPlatform: VectorPlatform = {
  get program() {
    program ??= new WebAssembly.Module(readFileSync(join(import.meta.dirname, '../vectors.wasm')));
    return program;
  },
  threads: null,
  hashSeed: 1,
  maxIndexBytes: 2 ** 32,
};
