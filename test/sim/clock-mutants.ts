/** Mutants of the shard time (W8) and of the staleness limit of replicas (W11). */
import type { Mutant } from './mutants.ts';

function mutant(name: string, file: string, find: string, replace: string): Mutant {
  return { name, patches: [{ file: `src/node/shard/time/${file}`, find, replace }] };
}

export const CLOCK_MUTANTS: readonly Mutant[] = [
  mutant(
    'time: a member uses its own clock',
    'majority-clock.ts',
    'return this.#wallMs + this.#correctionMs;',
    'return this.#wallMs;',
  ),
  mutant(
    'time: the fastest clock decides',
    'majority-clock.ts',
    'Math.min(Math.max(currentMs, loggedMs, floorMs), ceilingMs)',
    'Math.max(...offsets.map(({ minMs }) => minMs))',
  ),
  mutant(
    'time: no rewind',
    'shard-time.ts',
    'return this.isAhead && formatLevel >= LEVEL && settings !== null;',
    'return false;',
  ),
  mutant(
    'staleness: an answer counts before its index is applied',
    'freshness.ts',
    ' && unapplied[0].commitIndex <= this.#member.applier.appliedIndex',
    '',
  ),
  mutant(
    'staleness: the age counts from the answer',
    'freshness.ts',
    'Math.max(this.#freshMs, unapplied[0].askedMs)',
    'this.#clock.monotonicMs()',
  ),
];
