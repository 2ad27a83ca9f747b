/** Sends each effect of a source shard to the target shards that it concerns. */
import { SLOT_COUNT } from '#base/slot.ts';
import type { AssignedRange } from '#protocol/slots/descriptor.ts';
import { TABLE_COUNT, tableOf } from '#storage/keyspace/databases.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import type { EffectReader } from '#storage/keyspace/effects/reader.ts';
import { isLibraryOp } from '#storage/keyspace/libraries.ts';
import { ownsAll } from '#protocol/slots/spans.ts';
import { cannotResume } from './errors.ts';
import type { EffectsWriter, StandbyTarget } from './ports.ts';

export class EffectRouter {
  readonly #writer: EffectsWriter;
  /** The target shard of each table. Databases other than 0 exist only with a single shard. */
  readonly #owners = new Uint16Array(TABLE_COUNT);
  readonly #lowestSlots: readonly number[];

  constructor(shards: StandbyTarget['shards'], writer: EffectsWriter) {
    this.#writer = writer;
    for (const [shard, { slots }] of shards.entries()) {
      for (const [first, last] of slots) this.#owners.fill(shard, first, last + 1);
    }
    this.#lowestSlots = shards.map((_, shard) => Math.max(0, this.#owners.indexOf(shard)));
  }

  /** @param owned the slots of the source shard at this effect. */
  route(effect: EffectReader, owned: readonly AssignedRange[]): void {
    const { op } = effect;
    if (op === EFFECT.flushAll) this.#flush(effect, owned);
    else if (op === EFFECT.dropSlot) this.#send(this.#owners[effect.slot], effect);
    else if (isLibraryOp(op)) this.#routeDefinition(effect, owned);
    else this.#send(this.#ownerOfKeys(effect), effect);
  }

  #send(shard: number, { bytes, start, end }: EffectReader): void {
    this.#writer.effects(shard, bytes, start, end);
  }

  #ownerOfKeys(effect: EffectReader): number {
    const table = tableOf(effect.bytes, effect.keyStart, effect.keyEnd);
    const owner = this.#owners[table];
    if (effect.op !== EFFECT.rename && effect.op !== EFFECT.copy) return owner;
    effect.openOperands();
    effect.readBytes();
    const newTable = tableOf(effect.bytes, effect.valueStart, effect.valueEnd);
    if (this.#owners[newTable] === owner) return owner;
    const fault =
      `the source renamed or copied a key from slot ${table} to slot ${newTable}, ` +
      `which belong to different shards here`;
    throw cannotResume('CrossShard', fault);
  }

  #flush(effect: EffectReader, owned: readonly AssignedRange[]): void {
    if (ownsAll(owned, 0, SLOT_COUNT - 1)) {
      for (const shard of this.#lowestSlots.keys()) this.#send(shard, effect);
      return;
    }
    for (const { first, last } of owned) {
      for (let slot = first; slot <= last; slot++)
        this.#writer.drop(this.#owners[slot], slot, slot);
    }
  }

  /** A target shard keeps the highest version of the index catalog, and deletes the previous one itself. */
  #routeDefinition(effect: EffectReader, owned: readonly AssignedRange[]): void {
    if (effect.op === EFFECT.catalogDelete) return;
    for (const [shard, slot] of this.#lowestSlots.entries()) {
      if (effect.op === EFFECT.catalogPut || ownsAll(owned, slot, slot)) this.#send(shard, effect);
    }
  }
}
