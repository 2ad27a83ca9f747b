/** Provides the platform functions that scripts need in tests. The callback receives their log messages. */
import { hash } from 'node:crypto';
import { luaProgram } from '#engine/lua/testing/program.ts';
import type { LuaParts } from '#node/session/host.ts';

export function luaParts(onLog: (level: number, text: string) => void): LuaParts {
  return {
    get program() {
      return luaProgram();
    },
    collectGarbage: () => undefined,
    sha1: (bytes) => hash('sha1', bytes),
    log: onLog,
  };
}
