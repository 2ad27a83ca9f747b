/** Loads lua.wasm, which `npm run setup` builds, for tests. */
import { join } from 'node:path';
import { wasmLoader } from '#base/testing/wasm.ts';

export const luaProgram = await wasmLoader(join(import.meta.dirname, '../lua.wasm'));
