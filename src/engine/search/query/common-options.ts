/** Parses the options that FT.SEARCH and FT.AGGREGATE share. */
import type { Argument } from '#engine/search/argument.ts';
import type { ArgumentReader } from '#engine/search/argument-reader.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import type { TextField } from '#engine/search/schema/schema.ts';
import { type Language, LANGUAGES } from '#engine/search/text/languages.ts';
import { type QueryOptions, readSlop } from './parse-query.ts';
import { SCORER_NAMES, type Scoring } from './query.ts';

const MAX_PARAMETER_ARGUMENTS = 8192;
const MAX_PAYLOAD_BYTES = 4096;
/** Results are always consistent and counted. */
const IGNORED = ['CONSISTENT', 'INCONSISTENT', 'WITHCOUNT', 'WITHOUTCOUNT'];

export const DEFAULT_DIALECT = 2;

export class CommonOptions implements QueryOptions {
  readonly parameters = new Map<string, Argument>();
  dialect = DEFAULT_DIALECT;
  isVerbatim = false;
  keepsStopWords = false;
  language: Language | null = null;
  slop = Infinity;
  isInOrder = false;
  scorer: Scoring['scorer'] = 'BM25STD';
  payload: string | null = null;
  textFields: readonly TextField[] | null = null;
  timeoutMs = 0;
  allowsMissingShards = false;

  /** From dialect 3 on, a JSON path returns an array of all its matches instead of the first one. */
  get returnsAllMatches(): boolean {
    return this.dialect >= 3;
  }

  /** Reads one option. Throws if it is not a shared one. */
  read(reader: ArgumentReader): void {
    if (reader.accept('PARAMS')) this.#readParameters(reader);
    else if (reader.accept('DIALECT')) this.dialect = reader.integer('DIALECT', 1, 4);
    else if (reader.accept('TIMEOUT'))
      this.timeoutMs = reader.integer('TIMEOUT', 0, Number.MAX_SAFE_INTEGER);
    else if (reader.accept('VERBATIM')) this.isVerbatim = true;
    else if (reader.accept('NOSTOPWORDS')) this.keepsStopWords = true;
    else if (reader.accept('SCORER')) this.scorer = reader.oneOf('SCORER', SCORER_NAMES);
    else if (reader.accept('PAYLOAD')) this.#readPayload(reader);
    else if (reader.accept('LANGUAGE')) this.language = reader.named('LANGUAGE', LANGUAGES);
    else if (reader.accept('SLOP')) this.slop = readSlop(reader);
    else if (reader.accept('INORDER')) this.isInOrder = true;
    // The default expansion includes synonyms.
    else if (reader.accept('EXPANDER')) reader.oneOf('EXPANDER', ['DEFAULT', 'SYNONYM']);
    else if (reader.accept('SOMESHARDS')) this.allowsMissingShards = true;
    else if (reader.accept('ALLSHARDS')) this.allowsMissingShards = false;
    else if (!IGNORED.some((option) => reader.accept(option))) throw reader.unexpected();
  }

  #readPayload(reader: ArgumentReader): void {
    this.payload = reader.string('PAYLOAD');
    if (this.payload.length > MAX_PAYLOAD_BYTES)
      throw new SearchError(`ERR PAYLOAD exceeds ${MAX_PAYLOAD_BYTES} bytes`);
  }

  #readParameters(reader: ArgumentReader): void {
    const count = reader.integer('the count of PARAMS', 0, MAX_PARAMETER_ARGUMENTS);
    if (count % 2 !== 0) throw new SearchError('ERR PARAMS needs pairs of a name and a value');
    for (let i = 0; i < count; i += 2) {
      const name = reader.string('PARAMS');
      if (this.parameters.has(name))
        throw new SearchError(`ERR Duplicate parameter ${quoted(name)}`);
      this.parameters.set(name, reader.argument('PARAMS'));
    }
  }
}
