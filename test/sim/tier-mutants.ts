/** Mutants (planted bugs) for data tiering. They break its rules for snapshots, undo and reads that finish late. */
import type { Mutant } from './mutants.ts';

const SCAN = 'src/storage/keyspace/transfer/snapshot-scan.ts';
const SWEEPER = 'src/storage/keyspace/tier/sweeper.ts';
const COLD_RECORDS = 'src/storage/keyspace/tier/cold-records.ts';
const TAKES_MARK = 'if (this.#takeMark(segment, sweep.at))';

function mutant(name: string, file: string, find: string, replace: string): Mutant {
  return { name: `tier: ${name}`, workload: 'tiered', patches: [{ file, find, replace }] };
}

export const TIER_MUTANTS: readonly Mutant[] = [
  mutant('a snapshot omits cold keys', SCAN, 'tier?.marks.mark(record);', ''),
  mutant(
    'a snapshot ends before it has read its marked items',
    SCAN,
    'tier?.marks.hasMarks === true',
    'false',
  ),
  mutant(
    'a snapshot omits an item whose key has changed since',
    SWEEPER,
    TAKES_MARK,
    'if (this.#takeMark(segment, sweep.at) && this.#parts.records.findStub(item.key, segment, sweep.at) !== 0)',
  ),
  mutant(
    'a snapshot contains items that were not marked',
    SWEEPER,
    TAKES_MARK,
    'if (this.#takeMark(segment, sweep.at) || !sweep.compacts)',
  ),
  mutant(
    'compaction does not emit marked items',
    SWEEPER,
    TAKES_MARK,
    'if (this.#takeMark(segment, sweep.at) && !sweep.compacts)',
  ),
  mutant(
    'a spill or a load hides a key from a running snapshot',
    COLD_RECORDS,
    'words[at] = (head & ~TYPE_MASK) | (words[at] & TYPE_MASK);',
    '',
  ),
  mutant(
    'compaction frees the items that only undo holds',
    SWEEPER,
    'if (sweep.compacts) sweep.segment.drainedIn = this.#generation;',
    'if (sweep.compacts && sweep.at === sweep.segment.length) this.#parts.segments.release(sweep.segment, sweep.segment.liveBytes);',
  ),
  mutant(
    'a late read replaces a newer cold value',
    COLD_RECORDS,
    'if (isInSegment && stubs.offsetOf(stub) === offset) return stub;',
    'if (stub !== 0 && stubs.isStub(stub)) return stub;',
  ),
];
