/** The framing of module data in the RDB format: a type ID, followed by items that only the module interprets. */
import type { ByteWriter } from '#base/bytes.ts';
import { ensure } from '#storage/rdb/damage.ts';
import type { RdbInput } from '#storage/rdb/input.ts';
import { writeInteger64 } from '#storage/rdb/lengths.ts';

export interface ModuleType {
  /** The nine characters that the module registered. */
  readonly name: string;
  readonly version: number;
}

export const JSON_MODULE = 'ReJSON-RL';
export const BLOOM_MODULE = 'MBbloom--';
/** The only encoding version of Bloom filters that is read and written. */
export const BLOOM_VERSION = 4;

/** The opcodes of items. */
export const ITEM = { end: 0, signed: 1, unsigned: 2, float: 3, double: 4, string: 5 } as const;
/** The size of a float and of a double item, by item opcode. Integer items use the length encoding. */
const ITEM_BYTES: ReadonlyMap<number, number> = new Map([
  [ITEM.float, 4],
  [ITEM.double, 8],
]);

const LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const NAME_LETTERS = 9;
const VERSION_BITS = 10n;

export function readModuleType(input: RdbInput): ModuleType {
  const id = input.integer64();
  let rest = id >> VERSION_BITS;
  let name = '';
  for (let i = 0; i < NAME_LETTERS; i++, rest >>= 6n) name = LETTERS[Number(rest & 63n)] + name;
  return { name, version: Number(id % (1n << VERSION_BITS)) };
}

export function writeModuleType(out: ByteWriter, { name, version }: ModuleType): void {
  let id = 0n;
  for (const letter of name) id = (id << 6n) | BigInt(LETTERS.indexOf(letter));
  writeInteger64(out, (id << VERSION_BITS) | BigInt(version));
}

/** Skips the metadata that modules have attached to a key. Each class has a 4-byte ID, followed by items. */
export function skipKeyMetadata(input: RdbInput): void {
  for (let classes = input.length(); classes > 0; classes--) {
    input.skip(4);
    while (skipModuleItem(input));
  }
}

/** Skips the next item, unless it is a string and `strings` is given. Returns false at the end marker. */
export function skipModuleItem(
  input: RdbInput,
  strings?: { readString(input: RdbInput): void },
): boolean {
  const kind = input.length();
  if (kind === ITEM.end) return false;
  if (kind === ITEM.signed || kind === ITEM.unsigned) {
    input.integer64();
  } else if (kind === ITEM.string) {
    if (strings === undefined) input.skipString();
    else strings.readString(input);
  } else {
    const bytes = ITEM_BYTES.get(kind);
    ensure(bytes !== undefined, 'unknown opcode in module data');
    input.skip(bytes);
  }
  return true;
}
