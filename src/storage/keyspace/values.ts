/**
 * Dispatches operations on a collection, given its type and root, to the data structure of that type. An instance keeps
 * one read position for each type, so code that reads in the middle of a command needs its own instance.
 *
 * Commands bypass this dispatch and call their data structure directly, so that each call site has a single target,
 * which V8 can inline.
 */
import type { Arena } from '#storage/data/arena.ts';
import type { Hash } from '#storage/data/hash/hash.ts';
import type { SetValue } from '#storage/data/hash/set.ts';
import type { List } from '#storage/data/list/list.ts';
import type { SortedSet } from '#storage/data/sorted-set/sorted-set.ts';
import type { Stream } from '#storage/data/stream/stream.ts';
import {
  type CollectionType,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_SET,
  TYPE_SORTED_SET,
  TYPE_STREAM,
  type ValueType,
} from './record.ts';

/** The operations that every collection data structure implements. */
export interface Collection {
  /** The current root of the collection that was changed last. */
  readonly root: number;
  /** Number of elements in the open collection. */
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

  /** Makes hashes and sets iterate in an order that survives a spill and a load. */
  orderTables(): void {
    this.hash.orderTables();
    this.set.orderTables();
  }

  /** The data structure that the type's declaration created. */
  of(type: CollectionType): Collection {
    return this.#collections[type];
  }

  /** The root of a new, empty collection. */
  create(type: CollectionType): number {
    return this.#collections[type].create();
  }

  /** Opens the collection for reading. */
  open(type: CollectionType, root: number): void {
    this.#collections[type].open(root);
  }

  /** Returns the root of a deep copy. */
  copy(type: CollectionType, root: number): number {
    return this.#collections[type].copy(root);
  }

  /** Frees up to `maxElements` elements. Returns the root of the remainder, or 0 when everything is freed. */
  freeSlice(type: CollectionType, root: number, maxElements: number): number {
    return this.#collections[type].freeSlice(root, maxElements);
  }

  /** True if the collection is one block, which is cheap to iterate over. */
  isPacked(type: CollectionType, root: number): boolean {
    return this.#collections[type].isPacked(root);
  }

  /** Opens the collection and returns its number of elements. */
  size(type: CollectionType, root: number): number {
    const collection = this.#collections[type];
    collection.open(root);
    return collection.size;
  }

  memoryBytes(type: CollectionType, root: number): number {
    return this.#collections[type].memoryBytes(root);
  }

  /**
   * Moves blocks out of sparse slabs. Returns the next cursor, or 0 when done. The root may move; see {@link rootOf}.
   */
  compactSlice(type: CollectionType, root: number, cursor: number, maxElements: number): number {
    return this.#collections[type].compactSlice(root, cursor, maxElements);
  }

  /** Returns the current root of the collection that was changed last. */
  rootOf(type: CollectionType): number {
    return this.#collections[type].root;
  }
}
