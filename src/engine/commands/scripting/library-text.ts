/** Splits the source of a function library into its shebang line, such as `#!lua name=mylib`, and its Lua code. */
import { text } from '#base/bytes.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { splitInline } from '#protocol/resp/inline.ts';

const HASH = 0x23;
const EXCLAMATION = 0x21;
const NEWLINE = 0x0a;
const ENGINE = 'lua';
const NAME = 'name=';
const NAMES = /^\w+$/;

/** Parses the shebang line. Returns the library name, or an error message if the line is invalid. */
export function readLibraryName(
  source: Uint8Array,
): { readonly name: string } | { readonly error: string } {
  if (source[0] !== HASH || source[1] !== EXCLAMATION) {
    return { error: ERRORS.libraryWithoutMetadata };
  }
  const words = new Arguments();
  const end = source.indexOf(NEWLINE);
  const whole = end >= 0 && !source.subarray(0, end).includes(0);
  if (!whole || !splitInline(source, 0, end, words)) return { error: ERRORS.badLibraryMetadata };
  let name: string | null = null;
  for (let i = 1; i < words.count; i++) {
    const word = words.latin1(i);
    if (word.slice(0, NAME.length).toLowerCase() !== NAME) {
      return { error: ERRORS.badLibraryValue(words.text(i)) };
    }
    if (name !== null) return { error: ERRORS.libraryNamedTwice };
    name = word.slice(NAME.length);
  }
  if (name === null) return { error: ERRORS.libraryNotNamed };
  if (!NAMES.test(name)) return { error: ERRORS.badLibraryName };
  const engine = text(words.bytes, words.start(0) + 2, words.end(0));
  return engine.toLowerCase() === ENGINE ? { name } : { error: ERRORS.noSuchEngine(engine) };
}

/** Returns the code after the shebang line. The newline is kept, so that line numbers match the source. */
export function codeOf(source: Uint8Array): Uint8Array {
  return source.subarray(source.indexOf(NEWLINE));
}
