/** Describes the string type to the code that handles values of any type (../declaration.ts). */
import { isInt64 } from '#storage/data/int64.ts';
import { CHUNK_BYTES, STRING_AUTO, STRING_RAW } from '#storage/keyspace/record.ts';
import type { StringDeclaration } from '#storage/keyspace/types/declaration.ts';
import { Strings } from './api.ts';
import { StringCopy, StringRecorder } from './copy.ts';
import { STRING_EFFECTS, StringEffects } from './effects.ts';
import { StringScan } from './scan.ts';

/** The longest string that Redis encodes as `embstr`. */
const EMBEDDED_BYTES = 44;
/** A slot migration copies a longer string in parts. */
const LONG_STRING_BYTES = 128 * 1024;

export const stringType: StringDeclaration<Strings> = {
  isIndexed: true,
  largestEncoding: STRING_RAW,
  rdbForm: 'string',
  effects: STRING_EFFECTS,
  createCollection: null,
  createApi: (store) => new Strings(store),
  createEffectHandler: (_store, api) => new StringEffects(api),

  encodingName(encoding, { bytes, start, end }) {
    if (encoding === STRING_AUTO && isInt64(bytes, start, end)) return 'int';
    return encoding === STRING_RAW || end - start > EMBEDDED_BYTES ? 'raw' : 'embstr';
  },

  visitElements: ({ value }, visitor) => visitor.addString(value),

  digestInSteps(progress) {
    let index = 0;
    return ({ value }) => {
      for (let at = value.start + index * CHUNK_BYTES; at < value.end; at += CHUNK_BYTES) {
        if (!progress.affords(CHUNK_BYTES)) return null;
        progress.content.addChunk(index++, value.view, at, Math.min(at + CHUNK_BYTES, value.end));
      }
      return value.length;
    };
  },

  open: (opening) => new StringScan(opening),
  createRecorder: (writer) => new StringRecorder(writer),
  isCopiedInParts: ({ value }) => value.length > LONG_STRING_BYTES,
  copyParts: (copying) => new StringCopy(copying),
};
