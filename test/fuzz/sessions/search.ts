/** Generates the arguments of search commands, whose grammar their specs do not describe. */
import type { Dice } from '../dice.ts';

const NAMES = ['i', 'i', 'j', 'alias'];
const VECTOR = 'VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC';
const SCHEMAS = [
  `SCHEMA a TAG b NUMERIC SORTABLE c TEXT d ${VECTOR} L2`,
  'PREFIX 1 app: SCHEMA a TAG INDEXMISSING 1 AS b NUMERIC c TEXT',
  `ON JSON SCHEMA $..a AS a TAG $.b AS b NUMERIC $.* AS c TEXT $.d AS d ${VECTOR} COSINE`,
  'FILTER @b>0 LANGUAGE_FIELD 1 SCORE_FIELD 2 PAYLOAD_FIELD d SCHEMA a TAG b NUMERIC c TEXT PHONETIC dm:en',
  'SCHEMA a GEO b GEOSHAPE FLAT c TEXT d VECTOR FLAT 6 TYPE FLOAT16 DIM 2 DISTANCE_METRIC IP',
];
const QUERIES = [
  '*',
  '*',
  '@a:{a|b}',
  '-@b:[1 (2]',
  'xx* | "b c"',
  'ismissing(@a)',
  '*=>[KNN 2 @d $v]',
  '@d:[VECTOR_RANGE 1 $v]',
  '(@a:{',
  '@a:[1 1 10 km]',
  '@b:[WITHIN $s]',
  "w'x?*' level=warn",
  '(a b)=>{$slop: 1; $inorder: true}',
  '%e1%',
];
const SEARCH_OPTIONS = [
  'NOCONTENT',
  'WITHSCORES',
  'SORTBY b DESC',
  'LIMIT 1 2',
  'RETURN 2 a $..b',
  'TIMEOUT 1',
  'DIALECT 1',
  'DIALECT 3',
  'SCORER TFIDF',
  'HIGHLIGHT',
  'SUMMARIZE LEN 2',
  'WITHPAYLOADS WITHSORTKEYS',
];
const STAGES = [
  'LOAD *',
  'LOAD 2 @a @b',
  'APPLY @b*2 AS e',
  'GROUPBY 1 @a REDUCE AVG 1 @b AS b',
  'SORTBY 2 @b ASC',
  'FILTER @b>0',
  'APPLY timefmt(@b) AS f',
  'GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @a 2',
  'LIMIT 0 0',
  'WITHCURSOR COUNT 1',
];
const WORDS = ['a', 'b', 'e1', '', '\xff'];

/** Returns the arguments in groups that a mutation moves or deletes together. */
export function searchArguments(dice: Dice, command: string, key: () => string): string[][] {
  const name = [dice.pick(NAMES)];
  const query = (options: string[]) => [
    [dice.pick(QUERIES)],
    [
      'PARAMS',
      '4',
      's',
      'POLYGON((0 0, 0 2, 2 2, 0 0))',
      'v',
      dice.pick(['\0\0\x80?', '\0\0\x80?', '\xff\xff\xff\xff', 'short']),
    ],
    ...options.filter(() => dice.chance(0.3)).map((option) => option.split(' ')),
  ];
  if (command.startsWith('ft._')) return [];
  if (command === 'ft.create') return [name, dice.pick(SCHEMAS).split(' ')];
  if (command === 'ft.alter') return [name, ['SCHEMA', 'ADD', '2', 'TAG']];
  if (command === 'ft.dropindex') return [name, dice.pick([[], [], ['DD']])];
  if (command === 'ft.cursor') return [[dice.pick(['READ', 'DEL'])], name, [dice.pick(['0', '1'])]];
  if (command === 'ft.config') return [[dice.pick(['GET', 'SET'])], [dice.pick(['*', 'TIMEOUT'])]];
  if (command === 'ft.get' || command === 'ft.del') return [name, [key()]];
  if (command === 'ft.mget') return [name, [key()], [key()]];
  if (command === 'ft.spellcheck') return [name, ['e1 xx'], ['TERMS', 'INCLUDE', 'i']];
  if (/synupdate|dictadd|dictdel/.test(command))
    return [name, [dice.pick(WORDS)], [dice.pick(WORDS)]];
  if (command === 'ft.tagvals') return [name, ['a']];
  if (command === 'ft.aggregate') return [name, ...query(STAGES)];
  if (command === 'ft.profile') return [name, ['SEARCH', 'QUERY'], ...query(SEARCH_OPTIONS)];
  if (/search|explain/.test(command)) return [name, ...query(SEARCH_OPTIONS)];
  return /add|update/.test(command) ? [['alias'], name] : [name];
}
