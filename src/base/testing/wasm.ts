/**
 * Loads the WebAssembly programs for tests. Setup continues if it cannot build a program, so a test that needs a
 * missing program is skipped at that moment, with the reason. The test itself declares nothing.
 */
import { existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';

/** Returns a function that returns the program. If the file is missing, it skips the running test or else throws. */
export async function wasmLoader(path: string): Promise<() => WebAssembly.Module> {
  if (existsSync(path)) {
    let program: WebAssembly.Module | null = null;
    return () => (program ??= new WebAssembly.Module(readFileSync(path)));
  }
  const reason = `needs ${basename(path)}, which \`npm run setup\` builds`;
  // Imported only here, because the simulator and the fuzzers also run without Vitest.
  const { TestRunner } = await import('vitest');
  return () => {
    TestRunner.getCurrentTest()?.context.skip(reason);
    throw new Error(`this run ${reason}`);
  };
}
