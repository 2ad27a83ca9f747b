/**
 * The interface between a value type and the code that handles values of any type. Each folder in `types` exports one
 * declaration, and declarations.ts registers it.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { Arena } from '#storage/data/arena.ts';
import type { DigestProgress, DigestStep } from '#storage/keyspace/digest/progress.ts';
import type { EffectWriter } from '#storage/keyspace/effects/effects.ts';
import type { ElementRecorder } from '#storage/keyspace/effects/element-recorder.ts';
import type { Opening, OpenValue } from '#storage/keyspace/transfer/open-value.ts';
import type { Copying, PartCopy } from '#storage/keyspace/transfer/part-copy.ts';
import type { RecordReader } from '#storage/keyspace/transfer/record-reader.ts';
import type { Collection, Values } from '#storage/keyspace/values.ts';
import type { ModuleName } from '#storage/rdb/modules/codecs.ts';
import type { CollectionName } from '#storage/rdb/value-types.ts';
import type { EffectHandler, EffectKinds } from './effect-handler.ts';
import type { ElementSink, ElementVisitor } from './element-visitor.ts';
import type { BuilderStore, TypeStore } from './type-store.ts';
import type { ValueBuilder } from './value-builder.ts';

/** A source of serialized elements. The components of an element are read in the order in which they were written. */
export interface ElementSource {
  /** Reads the next byte string. The range is valid until the next call. */
  first(): ByteRange;
  /** Like {@link first}, but uses a separate range, for an element's second byte string. */
  second(): ByteRange;
  float64(): number;
}

/** A value that is open for reading. */
export interface HeldValue {
  /** The value, if it is a string. */
  readonly value: ByteRange;
  /** If the value is a collection, it is open in the cursor for its type. */
  readonly values: Values;
}

/** The Redis type as which a value is written. A module type needs a codec in storage/rdb/modules/codecs.ts. */
export type RdbForm = 'string' | CollectionName | ModuleName;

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
  visitElements(held: HeldValue, visitor: ElementVisitor): void;
  /** Starts the digest of a large value. The steps together must add the elements that {@link visitElements} passes. */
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
  createBuilder(store: BuilderStore): ValueBuilder;
}

export type ValueDeclaration<Api = unknown> = StringDeclaration<Api> | CollectionDeclaration<Api>;
