/** Parses the optional shebang line of a script, such as `#!lua flags=no-writes,allow-oom`. */
import { latin1 } from '#base/bytes.ts';
import { SCRIPT_FLAGS } from '#engine/lua/engine.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

const LF = 0x0a;
const FLAGS = 'flags=';
/** The maximum length of a shebang line. */
const MAX_BYTES = 4096;

export interface Shebang {
  /** Bits of {@link SCRIPT_FLAGS}; null if there is no shebang line. */
  readonly flags: number | null;
  /** The offset of the script's code: the newline that ends the shebang, so that line numbers are preserved. */
  readonly from: number;
}

/** Returns an error line if the shebang is present but invalid. */
export function parseShebang(source: Uint8Array): Shebang | string {
  if (source[0] !== 0x23 || source[1] !== 0x21) return { flags: null, from: 0 };
  const from = source.indexOf(LF);
  if (from < 0 || from > MAX_BYTES) return ERRORS.invalidShebang;
  const [engine, ...options] = latin1(source, 0, from)
    .split(/\s+/)
    .filter((word) => word !== '');
  if (engine !== '#!lua') return ERRORS.unknownScriptEngine(engine);
  let flags = 0;
  for (const option of options) {
    if (!option.startsWith(FLAGS)) return ERRORS.unknownShebangOption(option);
    for (const name of option.slice(FLAGS.length).split(',')) {
      if (name === '') continue;
      const bit = SCRIPT_FLAGS.findIndex((flag) => flag === name);
      if (bit < 0) return ERRORS.unknownScriptFlag(name);
      flags |= 1 << bit;
    }
  }
  return { flags, from };
}
