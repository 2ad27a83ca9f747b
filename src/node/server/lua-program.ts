/**
 * Provides the process-level dependencies of Lua scripts: the interpreter (lua.wasm, built by tools/build/wasm),
 * SHA-1 and logging.
 */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Logger } from 'pino';
import type { LuaParts } from '#node/session/host.ts';
import { collectGarbage } from '#service/gc/collect.ts';

/** The log level for each level of redis.log. */
const LEVELS = ['debug', 'debug', 'info', 'warn'] as const;

type LuaProgram =
  | { readonly program: WebAssembly.Module }
  /** `reason` explains why scripts are unavailable. */
  | { readonly program: null; readonly reason: string };

/** Loads and compiles the interpreter. This takes a few milliseconds, so cache the result. */
function loadLuaProgram(): LuaProgram {
  const path = fileURLToPath(import.meta.resolve('#engine/lua/lua.wasm'));
  let bytes: Uint8Array<ArrayBuffer>;
  try {
    bytes = readFileSync(path);
  } catch {
    return { program: null, reason: `the interpreter, ${path}, was not built` };
  }
  return { program: new WebAssembly.Module(bytes) };
}

/** The interpreter is loaded when the first script runs. */
export function luaParts(log: Logger): LuaParts {
  let loaded: LuaProgram | null = null;
  return {
    get program() {
      if (loaded !== null) return loaded.program;
      loaded = loadLuaProgram();
      if (loaded.program === null) log.error({ reason: loaded.reason }, 'scripts are unavailable');
      return loaded.program;
    },
    collectGarbage,
    sha1: (bytes) => hash('sha1', bytes),
    log: (level, text) => log[LEVELS[level] ?? 'info']({ text }, 'script log message'),
  };
}
