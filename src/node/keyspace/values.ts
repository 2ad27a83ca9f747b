/**
 * The data structures of all collections behind one door, for what is done to any of them by its type and root. An
 * instance has one position for each type; whoever reads while commands read has an instance of its own.
 *
 * Commands go to their structure itself, so that each call there has one callee.
 */
import type { Arena } from '#node/data/arena.ts';
import type { Hash } from '#node/data/hash/hash.ts';
import type { SetValue } from '#node/data/hash/set.ts';
import type { List } from '#node/data/list/list.ts';
import type { SortedSet } from '#node/data/sorted-set/sorted-set.ts';
import type { Stream } from '#node/data/stream/stream.ts';
import {
  type CollectionType,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_SET,
  TYPE_SORTED_SET,
  TYPE_STREAM,
  type ValueType,
} from './record.ts';

/** What a data structure can do, whichever it is. */
export interface Collection {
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

/** Creates the data structure of a type. Strings have none. */
interface CollectionFactory {
  readonly createCollection:
    | ((arena: Arena, hashSeed: readonly [number, number]) => Collection)
    | null;
}

export class Values {
  // Typed shortcuts for the Redis types. Other types use {@link of}.
  readonly hash: Hash;
  readonly list: List;
  readonly set: SetValue;
  readonly sortedSet: SortedSet;
  readonly stream: Stream;
  /** Indexed by type number. */
  readonly #collections: Collection[] = [];

  constructor(
    arena: Arena,
    hashSeed: readonly [number, number],
    factories: Readonly<Record<ValueType, CollectionFactory>>,
  ) {
    for (const [type, { createCollection }] of Object.entries(factories)) {
      if (createCollection !== null)
        this.#collections[Number(type)] = createCollection(arena, hashSeed);
    }
    this.hash = this.of(TYPE_HASH) as Hash;
    this.list = this.of(TYPE_LIST) as List;
    this.set = this.of(TYPE_SET) as SetValue;
    this.sortedSet = this.of(TYPE_SORTED_SET) as SortedSet;
    this.stream = this.of(TYPE_STREAM) as Stream;
  }

  /** The data structure that the type's declaration created. */
  of(type: CollectionType): Collection {
    return this.#collections[type];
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
