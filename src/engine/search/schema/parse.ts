/**
 * Parses the arguments of FT.CREATE. The log stores these arguments, so every later version must accept what this one
 * accepts.
 */
import { JsonError } from '#storage/json/errors.ts';
import { parsePath } from '#storage/json/path/parser.ts';
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import type { Field, IndexSchema } from './schema.ts';
import { parseVectorOptions } from './vector-options.ts';

const MAX_FIELDS = 128;
const MAX_PREFIXES = 16;
const MAX_STOP_WORDS = 1024;
const MAX_WEIGHT = 1_000_000;

/** Options that only tune the storage of other servers. */
const IGNORED = ['MAXTEXTFIELDS', 'NOOFFSETS', 'NOHL', 'NOFIELDS', 'NOFREQS'];
const SCALAR_FLAGS = ['SORTABLE', 'UNF', 'NOINDEX', 'INDEXMISSING'];
const FLAGS: Readonly<Record<Field['type'], readonly string[]>> = {
  TAG: [...SCALAR_FLAGS, 'INDEXEMPTY', 'WITHSUFFIXTRIE', 'CASESENSITIVE'],
  TEXT: [...SCALAR_FLAGS, 'INDEXEMPTY', 'WITHSUFFIXTRIE', 'NOSTEM'],
  NUMERIC: SCALAR_FLAGS,
  VECTOR: ['INDEXMISSING'],
};

/** @param args the arguments after the index name. */
export function parseSchema(args: readonly string[]): IndexSchema {
  const reader = new ArgumentReader(args);
  const options = parseIndexOptions(reader);
  const fields: Field[] = [];
  do {
    if (fields.length === MAX_FIELDS) {
      throw new SearchError(`ERR an index can have at most ${MAX_FIELDS} fields`);
    }
    const field = parseField(reader, fields.length, options.keyType);
    if (fields.some(({ name }) => name === field.name)) {
      throw new SearchError(`ERR Duplicate field in schema: ${quoted(field.name)}`);
    }
    fields.push(field);
  } while (!reader.isAtEnd);
  return { ...options, fields };
}

function parseIndexOptions(reader: ArgumentReader): Omit<IndexSchema, 'fields'> {
  let keyType: IndexSchema['keyType'] = 'HASH';
  let prefixes: string[] = [];
  let stopWords: string[] | null = null;
  while (!reader.accept('SCHEMA')) {
    if (reader.isAtEnd) throw new SearchError('ERR missing SCHEMA and its fields');
    if (reader.accept('ON')) keyType = reader.oneOf('ON', ['HASH', 'JSON']);
    else if (reader.accept('PREFIX')) prefixes = reader.list('PREFIX', MAX_PREFIXES);
    else if (reader.accept('STOPWORDS')) stopWords = reader.list('STOPWORDS', MAX_STOP_WORDS);
    else if (reader.accept('NOSTOPWORDS')) stopWords = [];
    else if (reader.accept('LANGUAGE')) reader.oneOf('LANGUAGE', ['ENGLISH']);
    else if (reader.accept('SCORE')) reader.number('SCORE', 0, 1);
    else if (!IGNORED.some((option) => reader.accept(option))) throw reader.unexpected();
  }
  return { keyType, prefixes: prefixes.length === 0 ? [''] : prefixes, stopWords };
}

function parseField(
  reader: ArgumentReader,
  number: number,
  keyType: IndexSchema['keyType'],
): Field {
  const identifier = reader.string('SCHEMA');
  if (keyType === 'JSON') checkPath(identifier);
  const name = reader.accept('AS') ? reader.string('AS') : identifier;
  const type = reader.oneOf(`the type of ${quoted(name)}`, ['TAG', 'NUMERIC', 'TEXT', 'VECTOR']);
  const vector = type === 'VECTOR' ? parseVectorOptions(reader) : null;
  const flags = new Set<string>();
  let separator = keyType === 'HASH' ? ',' : '';
  let weight = 1;
  for (;;) {
    const flag = FLAGS[type].find((one) => reader.accept(one));
    if (flag !== undefined) flags.add(flag);
    else if (type === 'TAG' && reader.accept('SEPARATOR')) separator = parseSeparator(reader);
    else if (type === 'TEXT' && acceptsWeight(reader))
      weight = reader.number('WEIGHT', 0, MAX_WEIGHT);
    else break;
  }
  const base = { number, name, identifier, flags };
  if (vector !== null) return { ...base, ...vector };
  if (type === 'TAG') return { ...base, type, separator };
  return type === 'TEXT' ? { ...base, type, weight } : { ...base, type: 'NUMERIC' };
}

function checkPath(path: string): void {
  try {
    parsePath(path);
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    throw new SearchError(`ERR invalid JSON path ${quoted(path)} in the schema: ${error.message}`);
  }
}

/** A field after a TEXT field may itself be named `weight`. */
function acceptsWeight(reader: ArgumentReader): boolean {
  return !/^(?:AS|TAG|TEXT|NUMERIC|VECTOR)$/i.test(reader.peek(1)) && reader.accept('WEIGHT');
}

function parseSeparator(reader: ArgumentReader): string {
  const separator = reader.string('SEPARATOR');
  if (separator.length <= 1) return separator;
  throw new SearchError(`ERR SEPARATOR must be a single character, not ${quoted(separator)}`);
}
