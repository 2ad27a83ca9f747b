/** Describes Bloom filters to the code that handles values of any type (../declaration.ts). The elements are pages. */
import { HEADER_PAGE } from '#storage/data/bloom/pages.ts';
import { Hash } from '#storage/data/hash/hash.ts';
import { pageNumber } from '#storage/data/json/page-map.ts';
import type { CollectionDeclaration } from '#storage/keyspace/types/declaration.ts';
import { HashScan } from '#storage/keyspace/types/hash/scan.ts';
import { BloomFilters, pagesIn } from './api.ts';
import { BloomBuilder } from './builder.ts';
import { BloomCopy, BloomRecorder, visitHeader } from './copy.ts';
import { BLOOM_EFFECTS, BloomEffects } from './effects.ts';

export const bloomType: CollectionDeclaration<BloomFilters> = {
  isIndexed: false,
  largestEncoding: 0,
  rdbForm: 'MBbloom--',
  effects: BLOOM_EFFECTS,
  extraWords: [],
  createCollection: (arena, hashSeed) => new Hash(arena, hashSeed),
  createApi: (store) => new BloomFilters(store),
  createEffectHandler: (_store, api) => new BloomEffects(api),
  createBuilder: (store) => new BloomBuilder(store),

  encodingName: () => 'raw',

  visitElements({ values }, visitor) {
    const pages = pagesIn(values);
    visitor.addSize(pages.size);
    visitHeader(pages, visitor);
    for (let more = pages.first(); more; more = pages.next()) {
      if (pageNumber(pages.field) !== HEADER_PAGE) visitor.addField(pages.field, pages.value);
    }
  },

  read(source, _index, sink) {
    const name = source.first();
    sink.addField(name, source.second());
  },

  digestInSteps(progress) {
    return ({ values }) => {
      const pages = pagesIn(values);
      return progress.scan(pages, () => {
        progress.content.addField(pages.field, pages.value);
        progress.charge(pages.value.length);
      });
    };
  },

  open: (opening) => new HashScan(opening),
  createRecorder: (writer) => new BloomRecorder(writer),
  isCopiedInParts: ({ isLarge }) => isLarge,
  copyParts: (copying) => new BloomCopy(copying),
};
