/** Tests that the operator's simulator catches the planted bug of each rule. */
import { expect, test } from 'vitest';
import { MUTANTS } from './mutants.ts';
import { simulate } from './spawn.ts';

test.each(MUTANTS)(
  'planted and caught by $rule: $name',
  async ({ rule }) => {
    expect(await simulate('--mutant', rule, '--seed', 1, '--seeds', 600)).toContain(
      `violates ${rule}`,
    );
  },
  1_000_000,
);
