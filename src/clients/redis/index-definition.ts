/** Derives FT.CREATE from the FT.INFO reply of RediSearch, Holdfast, Valkey or MemoryDB, and compares indexes. Pure. */
import { contrast, quote } from '#base/printable.ts';
import type { Value } from './connection.ts';

interface Field {
  readonly identifier: string;
  readonly name: string;
  readonly type: string;
  /** By their names in FT.CREATE. Servers report different subsets. */
  readonly options: ReadonlyMap<string, string>;
  readonly flags: readonly string[];
}

export interface Definition {
  /** The arguments before SCHEMA. */
  readonly options: readonly string[];
  readonly fields: readonly Field[];
  /** Only Holdfast reports PHONETIC, so only its replies show that a field lacks the option. */
  readonly reportsPhonetic: boolean;
}

/** In the order that RediSearch requires. */
const FLAGS =
  'NOSTEM CASESENSITIVE WITHSUFFIXTRIE INDEXEMPTY INDEXMISSING SORTABLE UNF NOINDEX'.split(' ');
const OPTIONS: ReadonlyMap<string, string> = new Map([
  ...'SEPARATOR WEIGHT PHONETIC COORD_SYSTEM ALGORITHM DIM DISTANCE_METRIC M EF_CONSTRUCTION EF_RUNTIME EPSILON'
    .split(' ')
    .map((name) => [name, name] as const),
  ['NAME', 'ALGORITHM'],
  ['DATA_TYPE', 'TYPE'],
  ['DIMENSION', 'DIM'],
  ['DIMENSIONS', 'DIM'],
]);
/** The name in FT.INFO, the name in FT.CREATE, and the default. */
const INDEX_OPTIONS = [
  ['filter', 'FILTER', ''],
  ['default_language', 'LANGUAGE', 'english'],
  ['language_field', 'LANGUAGE_FIELD', ''],
  ['default_score', 'SCORE', '1'],
  ['score_field', 'SCORE_FIELD', ''],
  ['payload_field', 'PAYLOAD_FIELD', ''],
] as const;
const INDEX_FLAGS = ['MAXTEXTFIELDS', 'NOOFFSETS', 'NOHL', 'NOFIELDS', 'NOFREQS'];
/** Servers print these with different numbers of digits. */
const FRACTIONS = ['SCORE', 'WEIGHT', 'EPSILON'];

function normalized(option: string, value: string): string {
  return value !== '' && FRACTIONS.includes(option) ? String(Number(value)) : value;
}

function listOf(value: Value | undefined): Value[] {
  return Array.isArray(value) ? value : [];
}

function textOf(value: Value | undefined): string {
  return typeof value === 'string' ? value : '';
}

function sectionOf(value: Value | undefined): Map<string, Value> {
  const items = listOf(value);
  return new Map(items.flatMap((item, i) => (i % 2 === 0 ? [[textOf(item), items[i + 1]]] : [])));
}

/** The reply for an alias has the name of its index. */
export function indexNameOf(reply: Value): string {
  return textOf(sectionOf(reply).get('index_name'));
}

export function definitionOf(reply: Value): Definition {
  const info = sectionOf(reply);
  const index = new Map([...info, ...sectionOf(info.get('index_definition'))]);
  const given = listOf(index.get('prefixes') ?? index.get('key_prefixes')).map(textOf);
  const prefixes = given.includes('') ? [] : given;
  const stopWords = info.get('stopwords_list') ?? info.get('stop_words');
  const flags = listOf(info.get('index_options')).map(textOf);
  // NOOFFSETS implies NOHL, and RediSearch reports both.
  if (flags.includes('NOOFFSETS')) flags.push('NOHL');
  // RediSearch omits a score of 0.
  if (info.has('index_options') && !index.has('default_score')) index.set('default_score', '0');
  const counted = (name: string, words: string[]): string[] => [
    name,
    String(words.length),
    ...words.toSorted(),
  ];
  const options = [
    'ON',
    textOf(index.get('key_type')),
    ...(prefixes.length === 0 ? [] : counted('PREFIX', prefixes)),
    ...INDEX_OPTIONS.flatMap(([reported, name, fallback]) => {
      const value = normalized(name, textOf(index.get(reported)));
      return value === '' || value === fallback ? [] : [name, value];
    }),
    ...INDEX_FLAGS.filter((flag) => flags.includes(flag)),
    ...(Array.isArray(stopWords) ? counted('STOPWORDS', stopWords.map(textOf)) : []),
  ];
  return {
    options,
    fields: listOf(info.get('attributes') ?? info.get('fields')).map(fieldOf),
    // Holdfast lists the fields in the forms of both RediSearch and MemoryDB.
    reportsPhonetic: info.has('attributes') && info.has('fields'),
  };
}

/** A field starts with three labeled values. Options and flags follow, and some servers nest them. */
function fieldOf(reply: Value): Field {
  const [, identifier, , name, , type, ...rest] = listOf(reply);
  const options = new Map<string, string>();
  const flags = new Set<string>();
  const read = (items: Value[]): void => {
    for (let i = 0; i < items.length; i++) {
      const [item, next] = [items[i], items.at(i + 1)];
      const word = textOf(item).toUpperCase();
      const option = OPTIONS.get(word);
      if (Array.isArray(item)) read(item);
      else if (option !== undefined && typeof next === 'string')
        options.set(option, normalized(option, textOf(items[++i])));
      // Valkey reports a flag with underscores and the value 0 or 1. MemoryDB reports all flags in one string.
      else if (next !== '0')
        for (const flag of word.replaceAll('_', '').split(' ')) flags.add(flag);
    }
  };
  read(rest);
  return {
    identifier: textOf(identifier),
    name: textOf(name) || textOf(identifier),
    type: textOf(type).toUpperCase(),
    options,
    flags: FLAGS.filter((flag) => flags.has(flag)),
  };
}

/** Returns the arguments of FT.CREATE that follow the name. */
export function createArguments({ options, fields }: Definition): string[] {
  // JSON tags have no separator by default, and RediSearch refuses an empty one.
  const isDefault = (name: string, value: string): boolean =>
    name === 'SEPARATOR' && value === '' && options[1] === 'JSON';
  const schema = fields.flatMap((field) => {
    // The coordinate system has no keyword.
    const words = [...field.options]
      .filter(([name, value]) => name !== 'ALGORITHM' && !isDefault(name, value))
      .flat()
      .filter((word) => word !== 'COORD_SYSTEM');
    const vector =
      field.type === 'VECTOR' ? [field.options.get('ALGORITHM') ?? '', String(words.length)] : [];
    return [field.identifier, 'AS', field.name, field.type, ...vector, ...words, ...field.flags];
  });
  return [...options, 'SCHEMA', ...schema];
}

/** Returns null if the definitions agree in everything that both servers report. */
export function definitionDifference(source: Definition, target: Definition): string | null {
  // RediSearch sets MAXTEXTFIELDS by itself for a wide schema.
  const [expected, actual] = [source, target].map(({ options }) =>
    options.filter((option) => option !== 'MAXTEXTFIELDS').join(' '),
  );
  if (expected !== actual) return contrast(quote(expected), quote(actual));
  for (const { name } of [...source.fields, ...target.fields]) {
    const [a, b] = [source, target].map(({ fields }) => fields.find((one) => one.name === name));
    if (a === undefined || b === undefined)
      return `field ${quote(name)} exists only in the ${a === undefined ? 'target' : 'source'}`;
    const reports = ({ reportsPhonetic }: Definition, field: Field, option: string): boolean =>
      field.options.has(option) || (option === 'PHONETIC' && reportsPhonetic);
    const shared = [...new Set([...a.options.keys(), ...b.options.keys()])].filter(
      (option) => reports(source, a, option) && reports(target, b, option),
    );
    const [first, second] = [a, b].map(({ identifier, type, options, flags }) => {
      const settings = shared.flatMap((option) =>
        options.has(option) ? [`${option} ${options.get(option)}`] : [],
      );
      return [identifier, type, ...settings, ...flags].join(' ');
    });
    if (first !== second) return `field ${quote(name)} is ${contrast(quote(first), quote(second))}`;
  }
  return null;
}
