/** Describes the JSON type to the code that handles values of any type (../declaration.ts). Its elements are pages. */
import { PageMap } from '#storage/data/json/page-map.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import type { CollectionDeclaration } from '#storage/keyspace/types/declaration.ts';
import { HashScan } from '#storage/keyspace/types/hash/scan.ts';
import { JsonDocuments, pageMapIn } from './api.ts';
import { JsonBuilder } from './builder.ts';
import { JsonCopy, JsonRecorder } from './copy.ts';
import { JsonEffects } from './effects.ts';

export const jsonType: CollectionDeclaration<JsonDocuments> = {
  isIndexed: false,
  largestEncoding: 0,
  rdbForm: 'ReJSON-RL',
  effects: { [EFFECT.jsonPatch]: 'creates' },
  extraWords: [],
  createCollection: (arena, hashSeed) => new PageMap(arena, hashSeed),
  createApi: (store) => new JsonDocuments(store),
  createEffectHandler: (_store, api) => new JsonEffects(api),
  createBuilder: (store) => new JsonBuilder(store),

  // Redis reports this encoding for every module type.
  encodingName: () => 'raw',

  visitElements({ values }, visitor) {
    const map = pageMapIn(values);
    visitor.addSize(map.size);
    map.forEach((name, page) => visitor.addField(name, page));
  },

  read(source, _index, sink) {
    const name = source.first();
    sink.addField(name, source.second());
  },

  digestInSteps(progress) {
    return ({ values }) => {
      const { hash } = pageMapIn(values);
      return progress.scan(hash, () => {
        progress.content.addField(hash.field, hash.value);
        progress.charge(hash.value.length);
      });
    };
  },

  // A large document has the same layout in the arena as a large hash.
  open: (opening) => new HashScan(opening),
  createRecorder: (writer) => new JsonRecorder(writer),
  isCopiedInParts: ({ isLarge }) => isLarge,
  copyParts: (copying) => new JsonCopy(copying),
};
