/** Loads lua.wasm, which `npm run setup` builds, for tests. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export const program = new WebAssembly.Module(
  readFileSync(join(import.meta.dirname, '../lua.wasm')),
);
