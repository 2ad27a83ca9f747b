/**
 * A complete example of an extended type (a value type beyond the six of Redis), for tests: a set of labels to which
 * labels can only be added. It has no RDB form. A real type has the same components, one in each file of its folder.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { fromLatin1 } from '#base/bytes.ts';
import { SetValue } from '#storage/data/hash/set.ts';
import { OPERANDS } from '#storage/keyspace/effects/effects.ts';
import { ElementRecorder } from '#storage/keyspace/effects/element-recorder.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { type CollectionType, TYPE_NAMES } from '#storage/keyspace/record.ts';
import type { Opening } from '#storage/keyspace/transfer/open-value.ts';
import type { CollectionDeclaration } from '#storage/keyspace/types/declaration.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import { TableCopy } from '#storage/keyspace/types/table-copy.ts';
import { TableScan } from '#storage/keyspace/types/table-scan.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';
import { ValueBuilder } from '#storage/keyspace/types/value-builder.ts';
import type { Values } from '#storage/keyspace/values.ts';

export const LABELS_TYPE = 127 as CollectionType;
const ADD = 200;
const UNDO_ADD = 0xff;

const labelsIn = (values: Values): SetValue => values.of(LABELS_TYPE) as SetValue;

class Labels {
  readonly #store: TypeStore;

  constructor(store: TypeStore) {
    this.#store = store;
  }

  /** Returns false if the key already has the label. */
  add(key: Uint8Array, label: Uint8Array): boolean {
    const store = this.#store;
    const labels = labelsIn(store.values);
    const root = store.openForChange(key, 0, key.length, LABELS_TYPE);
    if (!labels.add(root, label, 0, label.length)) return false;
    if (store.keeping) {
      store.undo.begin(UNDO_ADD, key, 0, key.length);
      store.undo.bytes(label, 0, label.length);
      store.undo.end();
    }
    if (store.changed(labels.root)) {
      store.recorder.begin(ADD, key, 0, key.length);
      store.recorder.bytes(label, 0, label.length);
    }
    return true;
  }

  undoAdd(key: Uint8Array, label: Uint8Array): boolean {
    const store = this.#store;
    const labels = labelsIn(store.values);
    const root = store.openForChange(key, 0, key.length, LABELS_TYPE);
    if (store.large.any) store.large.beforeElement(root, label, 0, label.length);
    if (!labels.remove(root, label, 0, label.length)) return false;
    store.changed(labels.root);
    return true;
  }
}

class LabelBuilder extends ValueBuilder {
  override addPart({ bytes, start, end }: ByteRange): boolean {
    const labels = labelsIn(this.store.values);
    if (!labels.add(this.root, bytes, start, end)) return false;
    this.count(labels.root);
    return true;
  }
}

class LabelRecorder extends ElementRecorder {
  override addPart(label: ByteRange): void {
    this.beginEffect(ADD);
    this.writeBytes(label);
  }
}

class LabelScan extends TableScan {
  constructor(opening: Opening) {
    super(opening, labelsIn(opening.store.reader.values));
  }

  protected override pass(bytes: Uint8Array, start: number, end: number): boolean {
    return labelsIn(this.store.reader.values).passMember(bytes, start, end);
  }

  protected override emit(): void {
    const { member } = labelsIn(this.store.reader.values);
    this.visitor?.part(this, member);
    this.count(member.length);
  }
}

const labelsType: CollectionDeclaration<Labels> = {
  isIndexed: false,
  largestEncoding: 0,
  rdbForm: null,
  effects: { [ADD]: 'creates', [UNDO_ADD]: 'undo' },
  extraWords: [],
  createCollection: (arena, hashSeed) => new SetValue(arena, hashSeed),
  createApi: (store) => new Labels(store),
  createBuilder: (store) => new LabelBuilder(store),

  createEffectHandler: (_store, api) => ({
    fits: () => true,
    apply(op, reader, keyStart, keyEnd) {
      const key = reader.bytes.subarray(keyStart, keyEnd);
      const label = reader.bytes.subarray(reader.skipShortBlock(), reader.at);
      return op === ADD ? api.add(key, label) : api.undoAdd(key, label);
    },
  }),

  encodingName: () => 'labels',

  visitElements({ values }, visitor) {
    const labels = labelsIn(values);
    visitor.addSize(labels.size);
    for (let more = labels.first(); more; more = labels.next()) visitor.addPart(labels.member);
  },

  read: (source, _index, sink) => sink.addPart(source.first()),

  digestInSteps(progress) {
    return ({ values }) => {
      const labels = labelsIn(values);
      return progress.scan(labels, () => {
        progress.content.addPart(labels.member);
        progress.charge(labels.member.length);
      });
    };
  },

  open: (opening) => new LabelScan(opening),
  createRecorder: (writer) => new LabelRecorder(writer),
  isCopiedInParts: ({ isLarge }) => isLarge,

  copyParts(copying) {
    const labels = labelsIn(copying.store.reader.values);
    return new TableCopy(copying, labels, { [ADD]: 0 }, () =>
      copying.elements.addPart(labels.member),
    );
  },
};

/**
 * Adds the type to the three tables in which a real type has a line, for keyspaces that are created afterwards.
 * Returns the function that removes it again.
 */
export function registerLabelsType(): () => void {
  Reflect.set(TYPE_NAMES, LABELS_TYPE, 'labels');
  Reflect.set(DECLARATIONS, LABELS_TYPE, labelsType);
  OPERANDS[ADD] = ['bytes'];
  return () => {
    Reflect.deleteProperty(TYPE_NAMES, LABELS_TYPE);
    Reflect.deleteProperty(DECLARATIONS, LABELS_TYPE);
    OPERANDS[ADD] = undefined;
  };
}

/** Adds `count` labels with this prefix to the key. */
export function addLabels(keyspace: Keyspace, key: string, prefix: string, count: number): void {
  const labels = keyspace.apiOf(labelsType);
  for (let i = 0; i < count; i++) labels.add(fromLatin1(key), fromLatin1(`${prefix}${i}`));
}
