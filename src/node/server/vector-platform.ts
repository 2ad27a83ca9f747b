/** Provides the process-level dependencies of vector indexes. Nothing is loaded or started before an index needs it. */
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import type { Logger } from 'pino';
import { affordableIoThreads } from '#protocol/config/budget.ts';
import type { Options } from '#protocol/config/options.ts';
import { LinkPool } from '#node/server/vector-threads/pool.ts';
import type { VectorPlatform } from '#engine/vectors/platform.ts';

const MAX_THREADS = 8;
const RETRY_MS = 5000;

function loadProgram(logger: Logger): WebAssembly.Module | null {
  try {
    return new WebAssembly.Module(
      readFileSync(new URL(import.meta.resolve('#engine/vectors/vectors.wasm'))),
    );
  } catch (error) {
    logger.error({ reason: String(error) }, 'vector indexes are unavailable');
    return null;
  }
}

export function vectorPlatform(options: Options, logger: Logger, wake: () => void): VectorPlatform {
  // A link thread needs less memory than an I/O thread, so the same limit is safe.
  const affordable = Math.min(
    MAX_THREADS,
    availableParallelism() - 1,
    affordableIoThreads(options),
  );
  let loaded: Pick<VectorPlatform, 'program'> | null = null;
  return {
    get program() {
      loaded ??= { program: loadProgram(logger) };
      return loaded.program;
    },
    threads: new LinkPool({
      maxThreads: Math.max(1, affordable),
      retryMs: RETRY_MS,
      wake,
      onFailure: (reason) =>
        logger.error({ reason }, 'a link thread failed; its job will be retried'),
    }),
    hashSeed: randomInt(2 ** 32),
    maxIndexBytes: 2 ** 32,
  };
}
