/** Runs a command that skips rows in two passes, so that it loads only the fields of the rows that it returns. */
import type { Task } from './distributed/job.ts';
import { type Merged, type Pass, WHOLE } from './plans/plan.ts';
import { identityOf } from './results/values.ts';

/** Runs one pass on all shards and merges the parts. */
export type RunPass = (pass: Pass) => Task<Merged>;

const MAX_ATTEMPTS = 3;
/** The keys of a page travel in one request. */
const MAX_KEY_BYTES = 1024 * 1024;

/**
 * The second pass matches, sorts and loads the page's documents again, so each row shows one state of its key. If one
 * of them no longer matches or has another sort value, the page would be short or show a row of another page, so both
 * passes are repeated.
 */
export function* runPage(run: RunPass): Task<Merged> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const { keys = [], sortValues = [], total } = yield* run({ kind: 'rank' });
    if (keys.reduce((bytes, key) => bytes + key.length + 4, 0) > MAX_KEY_BYTES) break;
    const page = yield* run({ kind: 'load', keys, total });
    if (page.keys?.length !== keys.length) continue;
    if (identityOf(page.sortValues ?? []) === identityOf(sortValues)) return page;
  }
  return yield* run(WHOLE);
}
