/** The registry of value types: maps each type number to the type's implementation of declaration.ts. */
import {
  type CollectionType,
  TYPE_BLOOM,
  TYPE_HASH,
  TYPE_JSON,
  TYPE_LIST,
  TYPE_SET,
  TYPE_SORTED_SET,
  TYPE_STREAM,
  TYPE_STRING,
} from '#storage/keyspace/record.ts';
import { bloomType } from './bloom/declaration.ts';
import type { CollectionDeclaration, StringDeclaration } from './declaration.ts';
import { hashType } from './hash/declaration.ts';
import { jsonType } from './json/declaration.ts';
import { listType } from './list/declaration.ts';
import { setType } from './set/declaration.ts';
import { sortedSetType } from './sorted-set/declaration.ts';
import { streamType } from './stream/declaration.ts';
import { stringType } from './string/declaration.ts';

type Declarations = Readonly<
  Record<typeof TYPE_STRING, StringDeclaration> & Record<CollectionType, CollectionDeclaration>
>;

export const DECLARATIONS: Declarations = {
  [TYPE_STRING]: stringType,
  [TYPE_HASH]: hashType,
  [TYPE_LIST]: listType,
  [TYPE_SET]: setType,
  [TYPE_SORTED_SET]: sortedSetType,
  [TYPE_STREAM]: streamType,
  [TYPE_JSON]: jsonType,
  [TYPE_BLOOM]: bloomType,
};
