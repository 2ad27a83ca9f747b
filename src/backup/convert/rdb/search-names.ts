/**
 * Collects the short strings in the index definitions of RediSearch. Their layout changes with each version, but they
 * always include the aliases, which no command lists.
 */
import { latin1 } from '#base/bytes.ts';
import type { RdbInput } from '#storage/rdb/input.ts';
import { Piece } from '#storage/rdb/piece.ts';

export const REDISEARCH_INDEXES = 'ft_index0';
/** The auxiliary records of these module types hold only indexes and spelling dictionaries. */
export const SEARCH_MODULE_TYPES = [REDISEARCH_INDEXES, 'scdtype00', 'Vk-Search'];
/** The type of the keys that FT.SUGADD creates in RediSearch. */
export const REDISEARCH_SUGGESTIONS = 'trietype0';

const MAX_NAME_BYTES = 256;
const MAX_NAMES = 16_384;

export class SearchNames {
  readonly #names = new Set<string>();
  readonly #piece = new Piece();

  get all(): string[] {
    return [...this.#names];
  }

  readString(input: RdbInput): void {
    input.string(this.#piece);
    const { bytes, start, end } = this.#piece;
    // A name is stored with its terminating zero byte.
    const length = end - start - 1;
    if (
      length > 0 &&
      length <= MAX_NAME_BYTES &&
      bytes[end - 1] === 0 &&
      this.#names.size < MAX_NAMES
    )
      this.#names.add(latin1(bytes, start, end - 1));
  }
}
