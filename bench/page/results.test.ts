import { expect, test } from 'vitest';
import { checkComplete, missingIn, type Results, SECTION_NAMES, type Setup } from './results.ts';

const SETUP = { commit: 'abc', bootId: 'one', valkey: '9.1.0', isTrial: false };

function resultsWith(names: readonly string[], ofMemory: Partial<Setup> = {}): Partial<Results> {
  return Object.fromEntries(
    names.map((name) => [name, { setup: { ...SETUP, ...(name === 'memory' && ofMemory) } }]),
  );
}

test('results with every section of one setup are complete', () => {
  expect(() => checkComplete(resultsWith(SECTION_NAMES))).not.toThrow();
});

test('only the missing sections remain to be measured, and the error names them', () => {
  const results = resultsWith(SECTION_NAMES.filter((name) => !['shard', 'idle'].includes(name)));
  expect(missingIn(results)).toEqual(['shard', 'idle']);
  expect(() => checkComplete(results)).toThrow(
    'lack shard, idle; run npm run bench:page -- --resume',
  );
});

test.each([
  [{ commit: 'def' }, 'commit def instead of abc'],
  [{ bootId: 'two' }, 'bootId two instead of one'],
  [{ valkey: '9.2.0' }, 'valkey 9.2.0 instead of 9.1.0'],
  [{ isTrial: true }, 'isTrial true instead of false'],
])('a section with %o is refused', (other, difference) => {
  const results = resultsWith(SECTION_NAMES, other);
  expect(() => checkComplete(results)).toThrow(`section memory has ${difference}`);
});
