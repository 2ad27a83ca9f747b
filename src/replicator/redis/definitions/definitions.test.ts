import { expect, test } from 'vitest';
import type { Value } from '#copy/client/connection.ts';
import { createArguments, selectIndexes } from './indexes.ts';
import { findConflict } from './libraries.ts';

const words = (text: string): string[] => text.split(' ');

function created(definition: Value[], attributes: Value[][], ...more: Value[]): string {
  return createArguments(['index_definition', definition, 'attributes', attributes, ...more]).join(
    ' ',
  );
}

test('FT.INFO of RediSearch 2.10 gives the arguments of FT.CREATE', () => {
  const attributes = [
    'identifier t attribute t type TEXT WEIGHT 2 SORTABLE NOSTEM',
    'identifier g attribute h type TAG SEPARATOR | CASESENSITIVE',
    'identifier v attribute v type VECTOR algorithm HNSW data_type FLOAT32 dim 2 distance_metric L2 M 16 ef_construction 200',
  ].map(words);
  const definition = ['key_type', 'HASH', 'prefixes', ['a:', 'b:'], 'default_score', '1'];
  expect(created(definition, attributes, 'stopwords_list', ['foo'])).toBe(
    'ON HASH PREFIX 2 a: b: STOPWORDS 1 foo SCHEMA t AS t TEXT WEIGHT 2 NOSTEM SORTABLE ' +
      'g AS h TAG SEPARATOR | CASESENSITIVE ' +
      'v AS v VECTOR HNSW 10 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 16 EF_CONSTRUCTION 200',
  );
});

test('the nested vector options and the valued flags of Valkey Search are read', () => {
  const index = [
    ...words(
      'capacity 10240 dimensions 3 distance_metric COSINE size 0 data_type FLOAT32 algorithm',
    ),
    words('name HNSW m 8 ef_construction 100 ef_runtime 20'),
  ];
  const attributes = [
    words('identifier $.a attribute a type TAG SEPARATOR , CASESENSITIVE 0 size 4'),
    [...words('identifier $.v attribute v type VECTOR index'), index],
  ];
  expect(created(['key_type', 'JSON', 'prefixes', []], attributes)).toBe(
    'ON JSON SCHEMA $.a AS a TAG SEPARATOR , $.v AS v VECTOR HNSW 12 TYPE FLOAT32 DIM 3 ' +
      'DISTANCE_METRIC COSINE M 8 EF_CONSTRUCTION 100 EF_RUNTIME 20',
  );
});

test('an index that would behave differently is skipped by name, and the others keep their IDs', () => {
  const index = (name: string, args: string) => ({ name, aliases: [], args: words(args) });
  const kept = index('kept', 'SCHEMA t TEXT');
  const filtered = created(['filter', '@n>1'], [words('identifier n attribute n type NUMERIC')]);
  const { indexes, skipped } = selectIndexes([
    index('places', 'SCHEMA g GEO'),
    index('filtered', filtered),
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
