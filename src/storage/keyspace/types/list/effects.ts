/** Checks and applies effects on lists, and applies the undo log's inverse changes, which revert uncommitted ones. */
import type { ByteReader } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import {
  type EffectHandler,
  type EffectKinds,
  unknownOp,
} from '#storage/keyspace/types/effect-handler.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';
import type { Lists } from './api.ts';

export const LIST_EFFECTS: EffectKinds = {
  [EFFECT.listPush]: 'creates',
  [EFFECT.listPop]: 'changes',
  [EFFECT.listInsert]: 'changes',
  [EFFECT.listReplace]: 'changes',
  [EFFECT.listRemoveRange]: 'changes',
  [EFFECT.listRemoveEqual]: 'changes',
};

export class ListEffects implements EffectHandler {
  readonly #store: TypeStore;
  readonly #api: Lists;

  constructor(store: TypeStore, api: Lists) {
    this.#store = store;
    this.#api = api;
  }

  fits(op: number, reader: ByteReader, record: number): boolean {
    switch (op) {
      case EFFECT.listInsert:
        return reader.leb128() <= this.#sizeOf(record);
      case EFFECT.listReplace:
        return reader.leb128() < this.#sizeOf(record);
      case EFFECT.listRemoveRange:
        return reader.leb128() + reader.leb128() <= this.#sizeOf(record);
      default:
        return true;
    }
  }

  apply(op: number, reader: ByteReader, keyStart: number, keyEnd: number): boolean {
    const { bytes } = reader;
    const lists = this.#api;
    switch (op) {
      case EFFECT.listPush: {
        const atHead = reader.uint8() === 1;
        const start = reader.skipShortBlock();
        lists.push(bytes, keyStart, keyEnd, atHead, bytes, start, reader.at);
        return true;
      }
      case EFFECT.listPop:
        this.#requireKey(bytes, keyStart, keyEnd);
        lists.pop(bytes, keyStart, keyEnd, reader.uint8() === 1);
        return true;
      case EFFECT.listInsert: {
        const index = reader.leb128();
        const start = reader.skipShortBlock();
        lists.insert(bytes, keyStart, keyEnd, index, bytes, start, reader.at);
        return true;
      }
      case EFFECT.listReplace: {
        this.#requireKey(bytes, keyStart, keyEnd);
        const index = reader.leb128();
        const start = reader.skipShortBlock();
        lists.replace(bytes, keyStart, keyEnd, index, bytes, start, reader.at);
        return true;
      }
      case EFFECT.listRemoveRange: {
        this.#requireKey(bytes, keyStart, keyEnd);
        const from = reader.leb128();
        lists.removeRange(bytes, keyStart, keyEnd, from, reader.leb128());
        return true;
      }
      case EFFECT.listRemoveEqual: {
        this.#requireKey(bytes, keyStart, keyEnd);
        const count = reader.leb128();
        const fromTail = reader.uint8() === 1;
        const start = reader.skipShortBlock();
        const end = reader.at;
        const removed = lists.removeEqual(
          bytes,
          keyStart,
          keyEnd,
          bytes,
          start,
          end,
          count,
          fromTail,
        );
        return removed === count;
      }
      default:
        return unknownOp(op);
    }
  }

  #sizeOf(record: number): number {
    this.#api.open(record);
    return this.#api.size;
  }

  /** The key exists: effects are checked first, and undo rows are this member's own. */
  #requireKey(bytes: Uint8Array, start: number, end: number): void {
    invariant(this.#store.locate(bytes, start, end) !== 0, 'the key of an effect exists');
  }
}
