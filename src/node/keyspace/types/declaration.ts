/**
 * The interface between a value type and the code that handles values of any type. Each folder in `types` exports one
 * declaration, and declarations.ts registers it.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { Arena } from '#node/data/arena.ts';
import type { DigestProgress, DigestStep } from '#node/keyspace/digest/progress.ts';
import type { EffectWriter } from '#node/keyspace/effects/effects.ts';
import type { ElementRecorder } from '#node/keyspace/effects/element-recorder.ts';
import type { Opening, OpenValue } from '#node/keyspace/transfer/open-value.ts';
import type { Copying, PartCopy } from '#node/keyspace/transfer/part-copy.ts';
import type { RecordReader } from '#node/keyspace/transfer/record-reader.ts';
import type { Collection, Values } from '#node/keyspace/values.ts';
import type { EffectHandler, EffectKinds } from './effect-handler.ts';
import type { ElementSink, ElementTaker } from './element-visitor.ts';
import type { TypeStore } from './type-store.ts';
import type { ValueBuilder } from './value-builder.ts';

/** Where elements are read that were written down: what one consists of comes in the order in which it was given. */
export interface ElementSource {
  /** The next byte string; valid until this is called again. */
  first(): ByteRange;
  /** The same, for the second one of an element. */
  second(): ByteRange;
  float64(): number;
}

/** A value that is there to be read. */
export interface HeldValue {
  /** Of a string. */
  readonly value: ByteRange;
  /** The collection, if it is one, is open in the one of these that its type names. */
  readonly values: Values;
}

/** The Redis types that the RDB format can represent. */
export type RdbForm = 'string' | 'hash' | 'list' | 'set' | 'zset' | 'stream';

interface CommonDeclaration<Api> {
  /** True if elements have an index, which the snapshot parts of a large value then contain. */
  readonly isIndexed: boolean;
  /** The highest encoding number, at most 3. A snapshot reader refuses higher ones. */
  readonly largestEncoding: number;
  /** The form that DUMP and RDB export write. If it is null, both fail with an error. */
  readonly rdbForm: RdbForm | null;
  /** The effects and undo operations that belong to the type. */
  readonly effects: EffectKinds;

  /** Creates the object through which commands read and change values. It records effects and undo rows. */
  createApi(store: TypeStore): Api;
  createEffectHandler(store: TypeStore, api: Api): EffectHandler;

  /** The reply of OBJECT ENCODING. `value` is set only for strings. */
  encodingName(encoding: number, value: ByteRange): string;
  /** Passes the whole content of a value to the visitor. */
  give(held: HeldValue, taker: ElementTaker): void;
  /** Starts the digest of a large value. The steps together must add the elements that {@link give} passes. */
  digestInSteps(progress: DigestProgress): DigestStep<HeldValue>;
  /** Starts the point-in-time scan of a large value. */
  open(opening: Opening): OpenValue;

  /** Creates the visitor that turns elements into effects. */
  createRecorder(writer: EffectWriter): ElementRecorder;
  /** True if a slot migration must copy the value at the reader in parts. */
  isCopiedInParts(reader: RecordReader): boolean;
  /** Starts such a copy. The value may change while it runs. */
  copyParts(copying: Copying): PartCopy;
}

/** Strings are stored in their records, so they have no data structure. */
export interface StringDeclaration<Api = unknown> extends CommonDeclaration<Api> {
  readonly createCollection: null;
}

/** Every other type is a data structure in the arena, and the record holds its root. */
export interface CollectionDeclaration<Api = unknown> extends CommonDeclaration<Api> {
  /** Initial values of the 32-bit words that the record holds after the root. */
  readonly extraWords: readonly number[];
  readonly createCollection: (arena: Arena, hashSeed: readonly [number, number]) => Collection;
  /** Reads one element as a snapshot stores it, and passes it to the visitor. */
  read(source: ElementSource, index: number, sink: ElementSink): void;
  createBuilder(store: TypeStore): ValueBuilder;
}

export type ValueDeclaration<Api = unknown> = StringDeclaration<Api> | CollectionDeclaration<Api>;
