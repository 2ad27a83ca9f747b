/** Describes the sorted set type to the code that handles values of any type (../declaration.ts). */
import { SortedSet } from '#storage/data/sorted-set/sorted-set.ts';
import { ENCODING_LARGE } from '#storage/keyspace/record.ts';
import type { CollectionDeclaration } from '#storage/keyspace/types/declaration.ts';
import { SortedSets } from './api.ts';
import { SortedSetBuilder } from './builder.ts';
import { SortedSetCopy, SortedSetRecorder } from './copy.ts';
import { SORTED_SET_EFFECTS, SortedSetEffects } from './effects.ts';
import { SortedSetScan } from './scan.ts';

export const sortedSetType: CollectionDeclaration<SortedSets> = {
  isIndexed: false,
  largestEncoding: ENCODING_LARGE,
  rdbForm: 'zset',
  effects: SORTED_SET_EFFECTS,
  extraWords: [],
  createCollection: (arena, hashSeed) => new SortedSet(arena, hashSeed),
  createApi: (store) => new SortedSets(store),
  createEffectHandler: (store, api) => new SortedSetEffects(store, api),
  createBuilder: (store) => new SortedSetBuilder(store),

  encodingName: (encoding) => (encoding === ENCODING_LARGE ? 'skiplist' : 'listpack'),

  visitElements({ values: { sortedSet } }, visitor) {
    visitor.addSize(sortedSet.size);
    for (let more = sortedSet.seek(0); more; more = sortedSet.next()) {
      visitor.addScored(sortedSet.score, sortedSet.member);
    }
  },

  read(source, _index, sink) {
    const score = source.float64();
    sink.addScored(score, source.first());
  },

  digestInSteps(progress) {
    let rank = 0;
    return ({ values: { sortedSet } }) => {
      for (let more = sortedSet.seek(rank); more; more = sortedSet.next()) {
        if (!progress.affords(sortedSet.member.length)) return null;
        progress.content.addScored(sortedSet.score, sortedSet.member);
        rank++;
      }
      return sortedSet.size;
    };
  },

  open: (opening) => new SortedSetScan(opening),
  createRecorder: (writer) => new SortedSetRecorder(writer),
  isCopiedInParts: ({ isLarge }) => isLarge,
  copyParts: (copying) => new SortedSetCopy(copying),
};
