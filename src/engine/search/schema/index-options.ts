/** Parses the arguments of FT.CREATE that precede SCHEMA. */
import type { ArgumentReader } from '#engine/search/argument-reader.ts';
import { DocumentFilter } from '#engine/search/documents/document-filter.ts';
import { SearchError } from '#engine/search/errors.ts';
import { ENGLISH, LANGUAGES } from '#engine/search/text/languages.ts';
import type { IndexSchema } from './schema.ts';

const MAX_PREFIXES = 16;
const MAX_STOP_WORDS = 1024;
/** These save memory in RediSearch. NOOFFSETS and NOHL also rule out highlighting. */
const FLAGS = ['MAXTEXTFIELDS', 'NOOFFSETS', 'NOHL', 'NOFIELDS', 'NOFREQS'];

type IndexOptions = {
  -readonly [Name in Exclude<keyof IndexSchema, 'fields' | 'synonyms'>]: IndexSchema[Name];
};

export function parseIndexOptions(reader: ArgumentReader): IndexOptions {
  const options: IndexOptions = {
    keyType: 'HASH',
    prefixes: [],
    stopWords: null,
    flags: new Set(),
    filter: null,
    language: ENGLISH,
    score: 1,
    languageField: null,
    scoreField: null,
    payloadField: null,
  };
  while (!reader.accept('SCHEMA')) {
    if (reader.isAtEnd) throw new SearchError('ERR missing SCHEMA and its fields');
    readOption(reader, options);
  }
  if (options.prefixes.length === 0) options.prefixes = [''];
  return options;
}

function readOption(reader: ArgumentReader, options: IndexOptions): void {
  const flag = FLAGS.find((one) => reader.accept(one));
  if (flag !== undefined) options.flags = new Set([...options.flags, flag]);
  else if (reader.accept('ON')) options.keyType = reader.oneOf('ON', ['HASH', 'JSON']);
  else if (reader.accept('PREFIX')) options.prefixes = reader.list('PREFIX', MAX_PREFIXES);
  else if (reader.accept('STOPWORDS')) options.stopWords = reader.list('STOPWORDS', MAX_STOP_WORDS);
  else if (reader.accept('NOSTOPWORDS')) options.stopWords = [];
  else if (reader.accept('FILTER'))
    options.filter = new DocumentFilter(reader.string('FILTER'), []).text;
  else if (reader.accept('LANGUAGE')) options.language = reader.named('LANGUAGE', LANGUAGES);
  else if (reader.accept('SCORE')) options.score = reader.number('SCORE', 0, 1);
  else if (reader.accept('LANGUAGE_FIELD')) options.languageField = reader.string('LANGUAGE_FIELD');
  else if (reader.accept('SCORE_FIELD')) options.scoreField = reader.string('SCORE_FIELD');
  else if (reader.accept('PAYLOAD_FIELD')) options.payloadField = reader.string('PAYLOAD_FIELD');
  else throw reader.unexpected();
}
