/**
 * Plants a mutant (a deliberate bug). A module loader hook patches the source text of a file as it is loaded, before
 * its types are stripped. The shipped code therefore needs no test switches.
 */
import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { MUTANTS, type Mutant } from './mutants.ts';

/** Applies the patches of the named mutant to all files that are loaded from now on. */
export function plant(name: string): void {
  plantPatches(mutantCalled(name));
}

export function plantPatches(mutant: Mutant): void {
  const patched = sourcesOf(mutant);
  registerHooks({
    load: (url, context, nextLoad) => {
      const source = patched.get(url);
      if (source === undefined) return nextLoad(url, context);
      return { format: 'module-typescript', source, shortCircuit: true };
    },
  });
}

/** Returns the patched sources by URL. Throws if the text of a patch is not found. */
export function patchedSources(name: string): ReadonlyMap<string, string> {
  return sourcesOf(mutantCalled(name));
}

export function mutantCalled(name: string, mutants: readonly Mutant[] = MUTANTS): Mutant {
  const mutant = mutants.find((candidate) => candidate.name === name);
  if (mutant === undefined) throw new Error(`there is no mutant called ${name}`);
  return mutant;
}

export function sourcesOf(mutant: Mutant): ReadonlyMap<string, string> {
  const root = new URL('../../', import.meta.url);
  const patched = new Map<string, string>();
  for (const { file, find, replace } of mutant.patches) {
    const url = new URL(file, root).href;
    const source = patched.get(url) ?? readFileSync(fileURLToPath(url), 'utf8');
    patched.set(url, substitute(mutant, file, source, find, replace));
  }
  return patched;
}

/**
 * Applies one patch. `find` must occur exactly once; otherwise the code has changed and the mutant must be rewritten.
 */
export function substitute(
  { name }: Mutant,
  file: string,
  source: string,
  find: string,
  replace: string,
): string {
  const parts = source.split(find);
  if (parts.length !== 2) {
    throw new Error(`mutant ${name}: ${file} has ${parts.length - 1} occurrences of ${find}`);
  }
  return parts.join(replace);
}
