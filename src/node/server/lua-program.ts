/**
 * What scripts need of the process: the interpreter, lua.wasm, which src/node/lua/build.ts makes, hashes and the log.
 * Wiring, like `node.ts`.
 */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Logger } from 'pino';
import type { LuaParts } from '#node/session/host.ts';
import { collectGarbage } from './gc-monitor.ts';

/** By the levels of redis.log. */
const LEVELS = ['debug', 'debug', 'info', 'warn'] as const;

type LuaProgram =
  | { readonly program: WebAssembly.Module }
  /** Why there are no scripts, as the end of a sentence. */
  | { readonly program: null; readonly reason: string };

/** Takes some milliseconds and is the same each time: keep what it gives. */
function loadLuaProgram(): LuaProgram {
  const path = fileURLToPath(import.meta.resolve('#node/lua/lua.wasm'));
  let bytes: Uint8Array<ArrayBuffer>;
  try {
    bytes = readFileSync(path);
  } catch {
    return { program: null, reason: `the interpreter, ${path}, was not built` };
  }
  return { program: new WebAssembly.Module(bytes) };
}

/** The interpreter is read when the first script comes. */
export function luaParts(log: Logger): LuaParts {
  let loaded: LuaProgram | null = null;
  return {
    get program() {
      if (loaded !== null) return loaded.program;
      loaded = loadLuaProgram();
      if (loaded.program === null) log.error({ reason: loaded.reason }, 'no scripts can run');
      return loaded.program;
    },
    collectGarbage,
    sha1: (bytes) => hash('sha1', bytes),
    log: (level, text) => log[LEVELS[level] ?? 'info']({ text }, 'a script says'),
  };
}
