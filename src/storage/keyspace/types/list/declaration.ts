/** Describes the list type to the code that handles values of any type (../declaration.ts). */
import { List } from '#storage/data/list/list.ts';
import { EMPTY_LISTPACK_BYTES } from '#storage/data/list/listpack-bytes.ts';
import { ENCODING_LARGE } from '#storage/keyspace/record.ts';
import { LONG_KEY_BYTES } from '#storage/keyspace/transfer/part-copy.ts';
import type { CollectionDeclaration } from '#storage/keyspace/types/declaration.ts';
import { Lists } from './api.ts';
import { ListBuilder } from './builder.ts';
import { ListCopy, ListRecorder } from './copy.ts';
import { LIST_EFFECTS, ListEffects } from './effects.ts';
import { ListScan } from './scan.ts';

export const listType: CollectionDeclaration<Lists> = {
  isIndexed: true,
  largestEncoding: ENCODING_LARGE,
  rdbForm: 'list',
  effects: LIST_EFFECTS,
  extraWords: [EMPTY_LISTPACK_BYTES],
  createCollection: (arena) => new List(arena),
  createApi: (store) => new Lists(store),
  createEffectHandler: (store, api) => new ListEffects(store, api),
  createBuilder: (store) => new ListBuilder(store),

  encodingName: (encoding) => (encoding === ENCODING_LARGE ? 'quicklist' : 'listpack'),

  visitElements({ values: { list } }, visitor) {
    visitor.addSize(list.size);
    let index = 0;
    for (let more = list.seek(0); more; more = list.next())
      visitor.addElement(index++, list.element);
  },

  read: (source, index, sink) => sink.addElement(index, source.first()),

  digestInSteps(progress) {
    let index = 0;
    return ({ values: { list } }) => {
      for (let more = list.seek(index); more; more = list.next()) {
        if (!progress.affords(list.element.length)) return null;
        progress.content.addElement(index++, list.element);
      }
      return list.size;
    };
  },

  open: (opening) => new ListScan(opening),
  createRecorder: (writer) => new ListRecorder(writer),
  isCopiedInParts: ({ isLarge, key }) => isLarge || key.length > LONG_KEY_BYTES,
  copyParts: (copying) => new ListCopy(copying),
};
