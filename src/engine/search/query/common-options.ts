/** Parses the options that FT.SEARCH and FT.AGGREGATE share. */
import type { Argument } from '#engine/search/argument.ts';
import type { ArgumentReader } from '#engine/search/argument-reader.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import type { TextField } from '#engine/search/schema/schema.ts';
import type { QueryOptions } from './parse-query.ts';

const MAX_PARAMETER_ARGUMENTS = 8192;
/** Results are always consistent and counted. */
const IGNORED = ['CONSISTENT', 'INCONSISTENT', 'WITHCOUNT', 'WITHOUTCOUNT'];

export class CommonOptions implements QueryOptions {
  readonly parameters = new Map<string, Argument>();
  isVerbatim = false;
  textFields: readonly TextField[] | null = null;
  timeoutMs = 0;
  allowsMissingShards = false;

  /** Reads one option. Throws if it is not a shared one. */
  read(reader: ArgumentReader): void {
    if (reader.accept('PARAMS')) this.#readParameters(reader);
    else if (reader.accept('DIALECT')) reader.integer('DIALECT', 1, 4);
    else if (reader.accept('TIMEOUT'))
      this.timeoutMs = reader.integer('TIMEOUT', 0, Number.MAX_SAFE_INTEGER);
    else if (reader.accept('VERBATIM')) this.isVerbatim = true;
    // All three score by BM25. redis-py sends TFIDF with every FT.AGGREGATE.
    else if (reader.accept('SCORER')) reader.oneOf('SCORER', ['BM25STD', 'BM25', 'TFIDF']);
    else if (reader.accept('LANGUAGE')) reader.oneOf('LANGUAGE', ['ENGLISH']);
    else if (reader.accept('SOMESHARDS')) this.allowsMissingShards = true;
    else if (reader.accept('ALLSHARDS')) this.allowsMissingShards = false;
    else if (!IGNORED.some((option) => reader.accept(option))) throw reader.unexpected();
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
