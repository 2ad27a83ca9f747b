/** Selects modules of `src` by path, and fails the build if a path selects nothing. */
import type { Plugin } from 'rolldown';

/** Matches the source files of these modules, which are folders below `src`. */
export function pathPattern(modules: readonly string[]): RegExp {
  return new RegExp(`/src/(?:${modules.join('|')})/.*\\.ts$`);
}

/** Without this check, moving a folder would silently turn off its optimization. */
export function requireModules(modules: readonly string[]): Plugin {
  return {
    name: 'require modules',
    buildEnd(error) {
      if (error !== undefined) return;
      const ids = [...this.getModuleIds()];
      const missing = modules.filter((name) => !ids.some((id) => pathPattern([name]).test(id)));
      if (missing.length === 0) return;
      this.error(
        `the program has no file in src/${missing.join(', src/')}: update HOT_MODULES in rolldown.config.ts`,
      );
    },
  };
}
