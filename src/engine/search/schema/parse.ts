/**
 * Parses the arguments of FT.CREATE. The log stores these arguments, so every later version must accept what this one
 * accepts.
 */
import { JsonError } from '#storage/json/errors.ts';
import { parsePath } from '#storage/json/path/parser.ts';
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import type { Path } from '#storage/json/path/syntax.ts';
import { parseIndexOptions } from './index-options.ts';
import type { Field, IndexSchema } from './schema.ts';
import { parseVectorOptions } from './vector-options.ts';

const MAX_FIELDS = 128;
const MAX_WEIGHT = 1_000_000;

const TYPES = ['TAG', 'NUMERIC', 'TEXT', 'GEO', 'GEOSHAPE', 'VECTOR'] as const;
const PHONETIC_MATCHERS = ['DM:EN', 'DM:FR', 'DM:PT', 'DM:ES'];
const SCALAR_FLAGS = ['SORTABLE', 'UNF', 'NOINDEX', 'INDEXMISSING'];
const FLAGS: Readonly<Record<Field['type'], readonly string[]>> = {
  TAG: [...SCALAR_FLAGS, 'INDEXEMPTY', 'WITHSUFFIXTRIE', 'CASESENSITIVE'],
  TEXT: [...SCALAR_FLAGS, 'INDEXEMPTY', 'WITHSUFFIXTRIE', 'NOSTEM'],
  NUMERIC: SCALAR_FLAGS,
  GEO: SCALAR_FLAGS,
  GEOSHAPE: ['NOINDEX', 'INDEXMISSING'],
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
  return { ...options, fields, synonyms: [] };
}

function parseField(
  reader: ArgumentReader,
  number: number,
  keyType: IndexSchema['keyType'],
): Field {
  const identifier = reader.string('SCHEMA');
  const isMultiValue = keyType === 'JSON' && selectsSeveral(pathOf(identifier));
  const name = reader.accept('AS') ? reader.string('AS') : identifier;
  const type = reader.oneOf(`the type of ${quoted(name)}`, TYPES);
  if (type === 'GEOSHAPE') readCoordinateSystem(reader);
  const vector = type === 'VECTOR' ? parseVectorOptions(reader) : null;
  const flags = new Set<string>();
  let separator = keyType === 'HASH' ? ',' : '';
  let weight = 1;
  let phonetic = '';
  for (;;) {
    const flag = FLAGS[type].find((one) => reader.accept(one));
    if (flag !== undefined) flags.add(flag);
    else if (type === 'TAG' && reader.accept('SEPARATOR')) separator = parseSeparator(reader);
    else if (type === 'TEXT' && acceptsOption(reader, 'WEIGHT'))
      weight = reader.number('WEIGHT', 0, MAX_WEIGHT);
    else if (type === 'TEXT' && acceptsOption(reader, 'PHONETIC'))
      phonetic = reader.oneOf('PHONETIC', PHONETIC_MATCHERS).toLowerCase();
    else break;
  }
  const base = { number, name, identifier, flags };
  if (vector !== null) return { ...base, ...vector, isMultiValue };
  if (type === 'TAG') return { ...base, type, separator };
  if (type === 'TEXT') return { ...base, type, weight, phonetic };
  return { ...base, type: type as 'NUMERIC' | 'GEO' | 'GEOSHAPE' };
}

function readCoordinateSystem(reader: ArgumentReader): void {
  if (reader.accept('FLAT')) return;
  throw new SearchError(
    'ERR a GEOSHAPE field must be FLAT; SPHERICAL, the default, is not supported',
  );
}

function selectsSeveral({ segments }: Path): boolean {
  return segments.some(
    ({ isRecursive, selectors }) =>
      isRecursive || selectors.length > 1 || !['name', 'index'].includes(selectors[0].type),
  );
}

function pathOf(path: string): Path {
  try {
    return parsePath(path);
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    throw new SearchError(`ERR invalid JSON path ${quoted(path)} in the schema: ${error.message}`);
  }
}

/** A field after a TEXT field may itself have the name of an option. */
function acceptsOption(reader: ArgumentReader, option: string): boolean {
  return !['AS', ...TYPES].includes(reader.peek(1).toUpperCase()) && reader.accept(option);
}

function parseSeparator(reader: ArgumentReader): string {
  const separator = reader.string('SEPARATOR');
  if (separator.length <= 1) return separator;
  throw new SearchError(`ERR SEPARATOR must be a single character, not ${quoted(separator)}`);
}
