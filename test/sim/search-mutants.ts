/** Mutants (planted bugs) for search. Each breaks one guarantee, and `clients/search-clients.ts` must catch it. */
import type { Mutant } from './mutants.ts';

const READ_GUARD = 'src/engine/search/distributed/read-guard.ts';
const FAN_OUT = 'src/engine/search/distributed/fan-out.ts';

function mutant(name: string, file: string, find: string, replace: string): Mutant {
  return { name: `search: ${name}`, workload: 'search', patches: [{ file, find, replace }] };
}

export const SEARCH_MUTANTS: readonly Mutant[] = [
  mutant(
    'a shard responds before the commit',
    READ_GUARD,
    'host.mayRelease(batch)',
    'host.mayRelease(0)',
  ),
  mutant(
    'a shard claims slots that it does not own',
    READ_GUARD,
    'return { slots, result };',
    'return { slots: wanted, result };',
  ),
  mutant(
    'a run continues after its slots have left',
    READ_GUARD,
    'difference(slots, host.ownedSlots).length > 0',
    'false',
  ),
  mutant(
    'slots are requested twice',
    FAN_OUT,
    '[...this.#open.values()].reduce(difference, this.#uncovered)',
    'this.#uncovered',
  ),
  mutant(
    'the index does not catch up before a query',
    'src/engine/search/execution/query-context.ts',
    'yield* this.#indexer.catchUp(this.budget);',
    '',
  ),
  mutant(
    'the index does not scan imported slots',
    'src/engine/search/index/search-index.ts',
    'backfill.request(first, end);',
    '',
  ),
];
