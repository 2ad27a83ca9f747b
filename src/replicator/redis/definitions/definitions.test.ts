import { expect, test } from 'vitest';
import { selectIndexes, type SourceIndex } from './indexes.ts';
import { findConflict } from './libraries.ts';

const words = (text: string): string[] => text.split(' ');
const index = (
  name: string,
  args: string,
  synonymDump: SourceIndex['synonymDump'] = [],
): SourceIndex => ({ name, aliases: [], args: words(args), synonymDump });

test('an index that would behave differently is skipped by name, and the others keep their IDs', () => {
  const kept = index('kept', 'SCHEMA t TEXT');
  const { indexes, skipped } = selectIndexes([
    index('places', 'SCHEMA g GEOSHAPE SPHERICAL'),
    index('graph', 'SCHEMA v VECTOR SVS-VAMANA 2 DIM 2'),
    index('twice', 'SCHEMA a TAG'),
    index('twice', 'SCHEMA b TAG'),
    kept,
    kept,
  ]);
  expect(skipped.map((text) => text.split(' ')[0])).toEqual(['places', 'graph', 'twice']);
  expect(indexes).toEqual(selectIndexes([kept]).indexes);
});

test('an index gets the synonyms of all primaries, and keeps its ID', () => {
  const { indexes, skipped } = selectIndexes([
    index('docs', 'SCHEMA t TEXT', ['kid', ['1', '2'], 'boy', ['1']]),
    index('docs', 'SCHEMA t TEXT', ['goat', ['2']]),
  ]);
  const [plain] = selectIndexes([index('docs', 'SCHEMA t TEXT')]).indexes;
  const synonyms = [
    ['1', ['boy', 'kid']],
    ['2', ['goat', 'kid']],
  ];
  expect({ indexes, skipped }).toEqual({ indexes: [{ ...plain, synonyms }], skipped: [] });
});

test.each<[string, SourceIndex['synonymDump']]>([
  ['grant +ft.syndump', 'denied'],
  ['can have at most', ['w'.repeat(300_000), ['1']]],
])('synonyms that cannot be copied are named, and their index is kept: %s', (reason, dump) => {
  const { indexes, skipped } = selectIndexes([
    index('docs', 'SCHEMA t TEXT', dump),
    index('next', 'SCHEMA t TAG'),
  ]);
  expect(indexes.map(({ name, synonyms }) => [name, synonyms])).toEqual([
    ['docs', undefined],
    ['next', undefined],
  ]);
  expect(skipped).toEqual([expect.stringMatching(/^the synonyms of docs/)]);
  expect(skipped[0]).toContain(reason);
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
