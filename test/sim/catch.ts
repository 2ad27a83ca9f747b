/** Runs simulator seeds with a mutant (a planted bug) until one seed fails. */
import { MAX_SEEDS, MUTANTS } from './mutants.ts';
import { patchedSources } from './plant.ts';
import { runSeeds } from './pool.ts';

export interface Caught {
  /** The number of seeds up to and including the failing one. */
  readonly seeds: number;
  /** A short description of the failure, or null if no seed failed. */
  readonly by: string | null;
}

/** Runs seeds from `first` with `mutant` planted, until one fails. */
export async function catchMutant(mutant: string, first: number, jobs: number): Promise<Caught> {
  patchedSources(mutant); // Throws if a patch no longer matches, which must not count as a catch.
  const { workload = 'shard' } = MUTANTS.find(({ name }) => name === mutant) ?? {};
  let caught: { readonly seed: number; readonly by: string } | null = null;
  // A worker that stalls or fails to load rejects, because that is no evidence against the mutant.
  await runSeeds({
    first,
    seeds: MAX_SEEDS,
    jobs,
    mutant,
    workload,
    onResult: ({ seed, failure }) => {
      if (failure === null) return true;
      caught = { seed, by: brief(failure) };
      return false;
    },
  });
  // The compiler does not see that the callback assigns `caught`.
  const found = caught as { readonly seed: number; readonly by: string } | null;
  if (found === null) return { seeds: MAX_SEEDS, by: null };
  return { seeds: found.seed - first + 1, by: found.by };
}

/** Extracts the name of the broken rule from a failure message. */
function brief(failure: string): string {
  const [line] = failure.split('\n');
  return line.replace(/^\w*Error: /, '').replace(/: [[{"].*$/, '');
}
