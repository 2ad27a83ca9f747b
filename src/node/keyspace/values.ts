/**
 * The data structures of all collections behind one door, for what is done to any of them by its type and root. An
 * instance has one position for each type; whoever reads while commands read has an instance of its own.
 *
 * Commands go to their structure itself, so that each call there has one callee.
 */
import type { Arena } from '#node/data/arena.ts';
import { Hash } from '#node/data/hash/hash.ts';
import { List } from '#node/data/list/list.ts';
import { SetValue } from '#node/data/hash/set.ts';
import { SortedSet } from '#node/data/sorted-set/sorted-set.ts';
import { Stream } from '#node/data/stream/stream.ts';
import {
  type CollectionType,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_SET,
  TYPE_SORTED_SET,
  TYPE_STREAM,
} from './record.ts';

/** What a data structure can do, whichever it is. */
interface Collection {
  /** Where the one that was changed last is now. */
  readonly root: number;
  /** Elements of the open one. */
  readonly size: number;
  create(): number;
  open(root: number): void;
  copy(root: number): number;
  freeSlice(root: number, maxElements: number): number;
  isPacked(root: number): boolean;
  memoryBytes(root: number): number;
  compactSlice(root: number, cursor: number, maxElements: number): number;
}

export class Values {
  readonly hash: Hash;
  readonly list: List;
  readonly set: SetValue;
  readonly sortedSet: SortedSet;
  readonly stream: Stream;
  readonly #collections: Readonly<Record<CollectionType, Collection>>;

  constructor(arena: Arena, hashSeed: readonly [number, number]) {
    this.hash = new Hash(arena, hashSeed);
    this.list = new List(arena);
    this.set = new SetValue(arena, hashSeed);
    this.sortedSet = new SortedSet(arena, hashSeed);
    this.stream = new Stream(arena);
    this.#collections = {
      [TYPE_HASH]: this.hash,
      [TYPE_LIST]: this.list,
      [TYPE_SET]: this.set,
      [TYPE_SORTED_SET]: this.sortedSet,
      [TYPE_STREAM]: this.stream,
    };
  }

  /** The root of a new, empty collection. */
  create(type: CollectionType): number {
    return this.#collections[type].create();
  }

  /** Reading is about this collection from now on. */
  open(type: CollectionType, root: number): void {
    this.#collections[type].open(root);
  }

  /** The root of an equal collection that shares nothing with this one. */
  copy(type: CollectionType, root: number): number {
    return this.#collections[type].copy(root);
  }

  /** Frees up to so many elements; the root of what is left, 0 when all is gone. */
  freeSlice(type: CollectionType, root: number, maxElements: number): number {
    return this.#collections[type].freeSlice(root, maxElements);
  }

  /** One block: cheap to go over. */
  isPacked(type: CollectionType, root: number): boolean {
    return this.#collections[type].isPacked(root);
  }

  /** Opens it, and says how many elements it has. */
  size(type: CollectionType, root: number): number {
    const collection = this.#collections[type];
    collection.open(root);
    return collection.size;
  }

  memoryBytes(type: CollectionType, root: number): number {
    return this.#collections[type].memoryBytes(root);
  }

  /** Moves blocks that stand sparse; the cursor to go on with, 0 when done. The root may move: {@link rootOf}. */
  compactSlice(type: CollectionType, root: number, cursor: number, maxElements: number): number {
    return this.#collections[type].compactSlice(root, cursor, maxElements);
  }

  /** Where the collection that was changed last is now. */
  rootOf(type: CollectionType): number {
    return this.#collections[type].root;
  }
}
