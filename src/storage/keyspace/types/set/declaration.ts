/** Describes the set type to the code that handles values of any type (../declaration.ts). */
import { SetValue } from '#storage/data/hash/set.ts';
import { ENCODING_LARGE, ENCODING_LISTPACK_SET } from '#storage/keyspace/record.ts';
import type { CollectionDeclaration } from '#storage/keyspace/types/declaration.ts';
import { Sets } from './api.ts';
import { SetBuilder } from './builder.ts';
import { SetCopy, SetRecorder } from './copy.ts';
import { SET_EFFECTS, SetEffects } from './effects.ts';
import { SetScan } from './scan.ts';

export const setType: CollectionDeclaration<Sets> = {
  isIndexed: false,
  largestEncoding: ENCODING_LARGE,
  rdbForm: 'set',
  effects: SET_EFFECTS,
  extraWords: [],
  createCollection: (arena, hashSeed) => new SetValue(arena, hashSeed),
  createApi: (store) => new Sets(store),
  createEffectHandler: (_store, api) => new SetEffects(api),
  createBuilder: (store) => new SetBuilder(store),

  encodingName(encoding) {
    if (encoding === ENCODING_LARGE) return 'hashtable';
    return encoding === ENCODING_LISTPACK_SET ? 'listpack' : 'intset';
  },

  visitElements({ values: { set } }, visitor) {
    visitor.addSize(set.size);
    for (let more = set.first(); more; more = set.next()) visitor.addMember(set.member);
  },

  read: (source, _index, sink) => sink.addMember(source.first()),

  digestInSteps(progress) {
    return ({ values: { set } }) =>
      progress.scan(set, () => {
        progress.content.addMember(set.member);
        progress.charge(set.member.length);
      });
  },

  open: (opening) => new SetScan(opening),
  createRecorder: (writer) => new SetRecorder(writer),
  isCopiedInParts: ({ isLarge }) => isLarge,
  copyParts: (copying) => new SetCopy(copying),
};
