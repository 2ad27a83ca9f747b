/** Applies the effects of another cluster's log on a following primary, which records them as its own. */
import { latin1 } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { isStateOp } from '#storage/following/records.ts';
import { FollowingRefusal } from '#storage/following/refusals.ts';
import { malformedUnit } from '#storage/following/unit.ts';
import { DATABASE_MAP_TABLE, tableOf } from '#storage/keyspace/databases.ts';
import { EFFECT, isEffect, mayExpand } from '#storage/keyspace/effects/effects.ts';
import { EffectReader } from '#storage/keyspace/effects/reader.ts';
import { installCatalog } from '#storage/keyspace/index-catalog.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { isLibraryOp, MAX_LIBRARY_BYTES } from '#storage/keyspace/libraries.ts';
import { scriptsFit } from '#storage/keyspace/stored-scripts.ts';
import type { ServingView } from '#node/shard/clients/serving-view.ts';
import { checkGrowth } from './limits.ts';

/** Throws a FollowingRefusal at the first effect that does not fit. */
export function replicateEffects(host: ServingView, bytes: Uint8Array): void {
  const effect = new EffectReader();
  effect.open(bytes, 0, bytes.length);
  // Ordinary effects are applied in runs, so that their keys are prefetched together.
  let runStart = 0;
  while (effect.end < bytes.length) {
    const isComplete = isEffect(bytes[effect.end]) && effect.next() && effect.end <= bytes.length;
    if (!isComplete || isStateOp(effect.op)) throw malformedUnit();
    if (isOrdinary(host, effect)) continue;
    applyRun(host, bytes, runStart, effect.start);
    applyAlone(host, effect);
    runStart = effect.end;
  }
  applyRun(host, bytes, runStart, bytes.length);
}

/** Checks the effect's keys. Returns false if it needs special handling, or may add far more than its own size. */
function isOrdinary(host: ServingView, effect: EffectReader): boolean {
  const { op, bytes } = effect;
  if (op === EFFECT.flushAll) return true;
  if (op === EFFECT.dropSlot || isLibraryOp(op)) return false;
  const table = tableOf(bytes, effect.keyStart, effect.keyEnd);
  checkOwned(host, table);
  if (op === EFFECT.rename || op === EFFECT.copy) {
    effect.openOperands();
    effect.readBytes();
    checkOwned(host, tableOf(bytes, effect.valueStart, effect.valueEnd));
  }
  return table !== DATABASE_MAP_TABLE && !mayExpand(op);
}

function checkOwned(host: ServingView, table: number): void {
  if (table < SLOT_COUNT ? host.owns(table) : !host.clusterMode) return;
  refuse({ reason: 'a key belongs to another target shard' });
}

function applyAlone(host: ServingView, effect: EffectReader): void {
  const { keyspace } = host;
  const { op, bytes, slot } = effect;
  if (isLibraryOp(op)) {
    applySlotless(keyspace, effect);
    return;
  }
  if (op === EFFECT.dropSlot && slot < SLOT_COUNT && keyspace.countKeysInSlot(slot) === 0) return;
  applyRun(host, bytes, effect.start, effect.end);
  if (op !== EFFECT.set) return;
  // The effect came from SWAPDB. Setting the map again notifies tracking clients and search indexes.
  keyspace.databaseMap.set(keyspace.databaseMap.all());
  host.runner.waker.databasesSwapped();
}

function applyRun(host: ServingView, bytes: Uint8Array, start: number, end: number): void {
  if (start === end) return;
  const { keyspace } = host;
  keyspace.setCompactEffects(true);
  try {
    keyspace.applyAndRecord(bytes, start, end, refuse);
  } finally {
    keyspace.setCompactEffects(false);
  }
  checkGrowth(host);
}

/** Several source shards may send the same change, so a repeated one is harmless. */
function applySlotless({ libraries, scripts, indexCatalog }: Keyspace, effect: EffectReader): void {
  const { op, bytes } = effect;
  if (op === EFFECT.catalogDelete) return;
  const name = latin1(bytes, effect.keyStart, effect.keyEnd);
  const content = scripts.owns(op) ? scripts : libraries;
  if (op === EFFECT.libraryDelete || op === EFFECT.scriptDelete) {
    if (content.all.has(name)) content.delete(name);
    return;
  }
  effect.openOperands();
  effect.readBytes();
  const entry = { name, source: bytes.slice(effect.valueStart, effect.valueEnd) };
  if (op === EFFECT.catalogPut) installCatalog(indexCatalog, new Map([[name, entry]]));
  else content.put(entry);
  if (libraries.bytes > MAX_LIBRARY_BYTES)
    refuse({ reason: 'the function libraries are too large' });
  // As with SCRIPT LOAD, a new script evicts older ones.
  for (const oldest of scripts.all.keys()) {
    if (scriptsFit(scripts.all.size, scripts.bytes)) break;
    scripts.delete(oldest);
  }
}

function refuse({ reason }: { readonly reason: string }): never {
  throw new FollowingRefusal('UnitRefused', `cannot apply an effect: ${reason}`);
}
