/**
 * Reads the JSON documents of Redis, Valkey and MemoryDB, and converts them to pages. Encoding version 0 has items for
 * each value, versions 2 and 3 have JSON text, and version 4 has CBOR.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { pageName } from '#storage/data/json/page-map.ts';
import type { Patch } from '#storage/json/document/pages.ts';
import { createDocument } from '#storage/json/document/splitter.ts';
import { JsonError } from '#storage/json/errors.ts';
import { type Budget, checkSize, MAX_DOCUMENT_BYTES } from '#storage/json/limits.ts';
import { parseJson } from '#storage/json/text/compact.ts';
import { ensure, UnsupportedValueError } from '#storage/rdb/damage.ts';
import type { RdbInput } from '#storage/rdb/input.ts';
import { Piece } from '#storage/rdb/piece.ts';
import { CborDecoder } from './cbor.ts';
import { ITEM, skipModuleItem } from './framing.ts';
import { TextBuilder } from './text-builder.ts';

/** The type codes of encoding version 0. */
const NODE = {
  null: 1,
  string: 2,
  float: 4,
  integer: 8,
  boolean: 16,
  object: 32,
  array: 64,
  member: 128,
};
const TRUE = 0x31;
const UNEXPECTED = 'a JSON document has an unexpected item';

/** Reads the items after the module ID. Returns a patch for each page. */
export function readDocument(
  input: RdbInput,
  version: number,
  budget: Budget,
  longestBytes = MAX_DOCUMENT_BYTES,
): readonly Patch[] {
  const maxBytes = Math.min(longestBytes, MAX_DOCUMENT_BYTES);
  try {
    const source = readText(input, version, new TextBuilder(maxBytes, budget));
    // Version 2 continues with the name of a search index.
    while (skipModuleItem(input));
    checkSize(source.length, maxBytes);
    return createDocument(parseJson(source, budget).text, budget, maxBytes);
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    throw new UnsupportedValueError(`an invalid or oversized JSON document (${error.message})`);
  }
}

/** Passes the result of {@link readDocument} to a visitor. */
export function visitPages(
  pages: readonly Patch[],
  visitor: { addField(name: ByteRange, page: ByteRange): boolean },
): void {
  const range = new Piece();
  for (const { page, bytes } of pages) {
    range.bytesAt(bytes, 0, bytes.length);
    visitor.addField(pageName(page), range);
  }
}

function readText(input: RdbInput, version: number, builder: TextBuilder): Uint8Array {
  if (version === 2 || version === 3) return readString(input);
  if (version === 0) readNode(input, builder);
  else if (version === 4) new CborDecoder(readString(input), builder).decode();
  else throw new UnsupportedValueError(`a JSON document of encoding version ${version}`);
  return builder.out.text;
}

function readString(input: RdbInput): Uint8Array {
  ensure(input.length() === ITEM.string, UNEXPECTED);
  const piece = new Piece();
  input.string(piece);
  return piece.bytes.subarray(piece.start, piece.end);
}

function readInteger(input: RdbInput): bigint {
  const item = input.length();
  ensure(item === ITEM.unsigned || item === ITEM.signed, UNEXPECTED);
  return input.integer64();
}

function readNode(input: RdbInput, builder: TextBuilder): void {
  const readChild = (): void => readNode(input, builder);
  const readName = (): void => {
    ensure(Number(readInteger(input)) === NODE.member, UNEXPECTED);
    builder.string(readString(input));
  };
  const type = Number(readInteger(input));
  if (type === NODE.null) builder.literal(null);
  else if (type === NODE.string) builder.string(readString(input));
  else if (type === NODE.integer) builder.literal(BigInt.asIntN(64, readInteger(input)));
  else if (type === NODE.boolean) builder.literal(readString(input)[0] === TRUE);
  else if (type === NODE.array) builder.array(Number(readInteger(input)), readChild);
  else if (type === NODE.object) builder.object(Number(readInteger(input)), readName, readChild);
  else {
    ensure(type === NODE.float && input.length() === ITEM.double, UNEXPECTED);
    builder.float(input.float64());
  }
}
