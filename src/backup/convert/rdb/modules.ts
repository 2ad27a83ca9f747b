/** Passes what modules have written into an RDB file: only they could read it. */
import { ensure } from '#node/rdb/damage.ts';
import type { RdbInput } from '#node/rdb/input.ts';

const END = 0;
/** Bytes of an item, by what it is; of an integer its length says them. */
const ITEM_BYTES: ReadonlyMap<number, number> = new Map([
  [3, 4],
  [4, 8],
]);
const SIGNED = 1;
const UNSIGNED = 2;
const STRING = 5;

const LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const NAME_LETTERS = 9;
const VERSION_BITS = 10n;

/** Reads the name of the type that follows, as its module has registered it. */
export function readModuleType(input: RdbInput): string {
  let rest = input.integer64() >> VERSION_BITS;
  let name = '';
  for (let i = 0; i < NAME_LETTERS; i++, rest >>= 6n) name = LETTERS[Number(rest & 63n)] + name;
  return name;
}

/** Passes the next item; false when that was the end. */
export function skipModuleItem(input: RdbInput): boolean {
  const kind = input.length();
  if (kind === END) return false;
  if (kind === SIGNED || kind === UNSIGNED) {
    input.integer64();
  } else if (kind === STRING) {
    input.skipString();
  } else {
    const bytes = ITEM_BYTES.get(kind);
    ensure(bytes !== undefined, 'what a module has written is of a kind that is known');
    input.skip(bytes);
  }
  return true;
}
