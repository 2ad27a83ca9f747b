/** Skips the data of Redis modules in an RDB file, because only the modules can interpret it. */
import { ensure } from '#node/rdb/damage.ts';
import type { RdbInput } from '#node/rdb/input.ts';

const END = 0;
/** The size of a float and of a double item, by item opcode. Integer items use the length encoding. */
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

/** Reads a module type ID and returns the type name that the module registered. */
export function readModuleType(input: RdbInput): string {
  let rest = input.integer64() >> VERSION_BITS;
  let name = '';
  for (let i = 0; i < NAME_LETTERS; i++, rest >>= 6n) name = LETTERS[Number(rest & 63n)] + name;
  return name;
}

/** Skips the metadata that modules have attached to a key. Each class has a 4-byte ID, followed by items. */
export function skipKeyMetadata(input: RdbInput): void {
  for (let classes = input.length(); classes > 0; classes--) {
    input.skip(4);
    while (skipModuleItem(input));
  }
}

/** Skips the next item. Returns false at the end marker. */
export function skipModuleItem(input: RdbInput): boolean {
  const kind = input.length();
  if (kind === END) return false;
  if (kind === SIGNED || kind === UNSIGNED) {
    input.integer64();
  } else if (kind === STRING) {
    input.skipString();
  } else {
    const bytes = ITEM_BYTES.get(kind);
    ensure(bytes !== undefined, 'unknown opcode in module data');
    input.skip(bytes);
  }
  return true;
}
