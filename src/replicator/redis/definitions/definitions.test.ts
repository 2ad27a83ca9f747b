import { expect, test } from 'vitest';
import { selectIndexes } from './indexes.ts';
import { findConflict } from './libraries.ts';

const words = (text: string): string[] => text.split(' ');

test('an index that would behave differently is skipped by name, and the others keep their IDs', () => {
  const index = (name: string, args: string) => ({ name, aliases: [], args: words(args) });
  const kept = index('kept', 'SCHEMA t TEXT');
  const { indexes, skipped } = selectIndexes([
    index('places', 'SCHEMA g GEO'),
    index('filtered', 'FILTER @n>1 SCHEMA n NUMERIC'),
    index('twice', 'SCHEMA a TAG'),
    index('twice', 'SCHEMA b TAG'),
    kept,
    kept,
  ]);
  expect(skipped.map((text) => text.split(' ')[0])).toEqual(['places', 'filtered', 'twice']);
  expect(indexes).toEqual(selectIndexes([kept]).indexes);
});

test('libraries conflict if they differ but share their name or the name of a function', () => {
  const first = { address: 'a:1', name: 'one', functions: ['f'], code: '1' };
  const conflictWith = (change: object): string =>
    findConflict([first, { ...first, address: 'b:1', ...change }]);
  expect(conflictWith({})).toBe('');
  expect(conflictWith({ name: 'two', functions: ['g'], code: '2' })).toBe('');
  expect(conflictWith({ code: '2' })).toContain('library one differs between a:1 and b:1');
  expect(conflictWith({ name: 'two', functions: ['F'], code: '2' })).toContain(
    'function f differs',
  );
});
