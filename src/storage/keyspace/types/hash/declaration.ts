/** Describes the hash type to the code that handles values of any type (../declaration.ts). */
import { Hash } from '#storage/data/hash/hash.ts';
import { ENCODING_LARGE, ENCODING_TIMED } from '#storage/keyspace/record.ts';
import type { CollectionDeclaration } from '#storage/keyspace/types/declaration.ts';
import { Hashes } from './api.ts';
import { HashBuilder } from './builder.ts';
import { HashCopy, HashRecorder } from './copy.ts';
import { HASH_EFFECTS, HashEffects } from './effects.ts';
import { HashScan } from './scan.ts';

export const hashType: CollectionDeclaration<Hashes> = {
  isIndexed: false,
  largestEncoding: ENCODING_LARGE | ENCODING_TIMED,
  rdbForm: 'hash',
  effects: HASH_EFFECTS,
  extraWords: [],
  createCollection: (arena, hashSeed) => new Hash(arena, hashSeed),
  createApi: (store) => new Hashes(store),
  createEffectHandler: (store, api) => new HashEffects(store, api),
  createBuilder: (store) => new HashBuilder(store),

  encodingName(encoding) {
    if ((encoding & ENCODING_LARGE) !== 0) return 'hashtable';
    return (encoding & ENCODING_TIMED) === 0 ? 'listpack' : 'listpackex';
  },

  visitElements({ values: { hash } }, visitor) {
    visitor.addSize(hash.size);
    for (let more = hash.first(); more; more = hash.next())
      visitor.addField(hash.field, hash.value);
  },

  read(source, _index, sink) {
    const field = source.first();
    sink.addField(field, source.second());
  },

  digestInSteps(progress) {
    return ({ values: { hash } }) =>
      progress.scan(hash, () => {
        progress.content.addField(hash.field, hash.value);
        progress.charge(hash.field.length + hash.value.length);
      });
  },

  open: (opening) => new HashScan(opening),
  createRecorder: (writer) => new HashRecorder(writer),
  isCopiedInParts: ({ isLarge }) => isLarge,
  copyParts: (copying) => new HashCopy(copying),
};
