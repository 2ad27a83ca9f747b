/** A deterministic platform without threads. It needs vectors.wasm, which `npm run setup` builds. */
import { join } from 'node:path';
import { wasmLoader } from '#base/testing/wasm.ts';
import type { VectorPlatform } from '#engine/vectors/platform.ts';

const kernel = await wasmLoader(join(import.meta.dirname, '../vectors.wasm'));

export const testPlatform: VectorPlatform = {
  get program() {
    return kernel();
  },
  threads: null,
  hashSeed: 1,
  maxIndexBytes: 2 ** 32,
};
