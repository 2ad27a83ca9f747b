import { expect, test } from 'vitest';
import type { Value } from '#clients/redis/connection.ts';
import { createArguments, definitionDifference, definitionOf } from './index-definition.ts';

const words = (text: string): string[] => text.split(' ');
const HASHES = ['index_definition', ['key_type', 'HASH', 'prefixes', ['doc:']], 'attributes'];
const VECTOR = 'identifier v attribute v type VECTOR';
const CREATE = 'ON HASH PREFIX 1 doc: SCHEMA';

test.each<[string, Value, string]>([
  [
    'RediSearch',
    [
      'index_definition',
      [...words('key_type JSON filter @n>1 language_field __language prefixes'), ['']],
      'attributes',
      [
        words('identifier $.m attribute m type TEXT WEIGHT 2 SORTABLE NOSTEM'),
        words('identifier j attribute j type TAG SEPARATOR '),
      ],
      'stopwords_list',
      [],
    ],
    'ON JSON FILTER @n>1 LANGUAGE_FIELD __language STOPWORDS 0 SCHEMA $.m AS m TEXT WEIGHT 2 NOSTEM SORTABLE j AS j TAG',
  ],
  [
    'RediSearch with a score of 0',
    [
      'index_options',
      words('NOFREQS NOOFFSETS NOHL'),
      ...HASHES,
      [words('identifier t attribute t type TEXT WEIGHT 0.10000000000000001')],
    ],
    'ON HASH PREFIX 1 doc: SCORE 0 NOOFFSETS NOHL NOFREQS SCHEMA t AS t TEXT WEIGHT 0.1',
  ],
  [
    'RediSearch 2.10',
    [
      ...HASHES,
      [
        words('identifier g attribute h type TAG SEPARATOR | CASESENSITIVE SORTABLE UNF'),
        words(
          `${VECTOR} algorithm HNSW data_type FLOAT32 dim 2 distance_metric L2 M 8 ef_construction 50`,
        ),
      ],
      'stopwords_list',
      ['foo', 'bar'],
    ],
    'ON HASH PREFIX 1 doc: STOPWORDS 2 bar foo SCHEMA g AS h TAG SEPARATOR | CASESENSITIVE SORTABLE UNF ' +
      'v AS v VECTOR HNSW 10 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 8 EF_CONSTRUCTION 50',
  ],
  [
    'Valkey with text',
    [
      ...HASHES,
      [words('identifier t attribute t type TEXT WITH_SUFFIX_TRIE 0 NO_STEM 1')],
      'stop_words',
      ['a'],
    ],
    'ON HASH PREFIX 1 doc: STOPWORDS 1 a SCHEMA t AS t TEXT NOSTEM',
  ],
  [
    'Valkey',
    [
      ...HASHES,
      [
        words('identifier t attribute t type TAG SEPARATOR | CASESENSITIVE 0 size 5'),
        [
          ...words(`${VECTOR} index`),
          [...words('capacity 9 dimensions 2 algorithm'), words('name HNSW m 8')],
        ],
      ],
    ],
    `${CREATE} t AS t TAG SEPARATOR | v AS v VECTOR HNSW 4 DIM 2 M 8`,
  ],
  [
    'MemoryDB',
    [
      ...words('key_type HASH key_prefixes'),
      ['doc:'],
      'fields',
      [
        [...words('identifier n field_name n type NUMERIC option'), 'SORTABLE UNF'],
        [
          ...words(`${VECTOR} vector_params`),
          words('algorithm FLAT data_type FLOAT32 dimension 2'),
        ],
      ],
    ],
    `${CREATE} n AS n NUMERIC SORTABLE UNF v AS v VECTOR FLAT 4 TYPE FLOAT32 DIM 2`,
  ],
])('the reply of %s becomes FT.CREATE', (_, reply, expected) => {
  expect(createArguments(definitionOf(reply)).join(' ')).toBe(expected);
});

test('only the options that both servers report can differ', () => {
  const [plain, tuned, wider] = ['dim 2', 'dim 2 ef_runtime 10', 'dim 3'].map((options) =>
    definitionOf([...HASHES, [words(`${VECTOR} ${options}`)]]),
  );
  expect(definitionDifference(tuned, plain)).toBeNull();
  expect(definitionDifference(plain, wider)).toBe(
    'field "v" is "v VECTOR DIM 2" in the source, "v VECTOR DIM 3" in the target',
  );
  expect(definitionDifference(definitionOf([...HASHES, []]), plain)).toContain(
    'only in the target',
  );
});
