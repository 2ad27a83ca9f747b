/** Mutants (planted bugs) for a following shard, which run.ts must catch. */
import type { Mutant } from '../mutants.ts';

function mutant(name: string, source: string, find: string, replace: string): Mutant {
  const file = `src/node/shard/following/${source}`;
  return { name: `following: ${name}`, workload: 'following', patches: [{ file, find, replace }] };
}

export const FOLLOWING_MUTANTS: readonly Mutant[] = [
  mutant(
    'a unit is skipped',
    'operations.ts',
    'offset !== expectedOffset',
    'offset > expectedOffset',
  ),
  mutant(
    'a unit is repeated',
    'operations.ts',
    'offset !== expectedOffset',
    'offset !== expectedOffset && offset !== reached.offset',
  ),
];
