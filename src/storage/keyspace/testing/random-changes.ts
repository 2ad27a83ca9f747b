/** Applies random changes of every kind to a keyspace and to its reference model, and compares their results. */
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { Prng } from '#base/prng.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { prefixOf, tableOf } from '#storage/keyspace/databases.ts';
import type { Driver } from './driver.ts';
import { copyOf, type Model, type ModelHash, type ModelKey } from './model.ts';
import { addEntry, changeStream, emptyStream } from './stream-model.ts';

/** The number of distinct key names and element names. */
export interface ChangeOptions {
  readonly keys: number;
  readonly elements: number;
  /** Whether to include FLUSHALL, FLUSHDB and slot drops. */
  readonly drops: boolean;
}

/** Three out of five keys are in database 0. */
const PREFIXES = ['', '', '', latin1(prefixOf(1)), latin1(prefixOf(2))];

export class RandomChanges {
  readonly model: Model = new Map();
  readonly #driver: Driver;
  readonly #random: Prng;
  readonly #options: ChangeOptions;
  #step = 0;

  constructor(driver: Driver, random: Prng, options: ChangeOptions) {
    this.#driver = driver;
    this.#random = random;
    this.#options = options;
  }

  /** Resets the model to the current content of the keyspace. */
  adopt(): void {
    this.model.clear();
    for (const key of this.#driver.describeAll().keys()) {
      const held = this.#driver.find(key);
      if (held !== null) this.model.set(key, held);
    }
  }

  /** Attempts one random change. */
  change(): void {
    this.#step++;
    this.#driver.keyspace.tier?.relieve();
    this.#driver.keyspace.beginCommand();
    const random = this.#random;
    const key = this.#name();
    this.#lookUp(key);
    const held = this.model.get(key);
    const choice = random.below(100);
    if (choice < 8) this.#setString(key);
    else if (choice < 20) this.#changeWhole(key, held);
    else if (choice < 21 && this.#options.drops) this.#drop(key);
    else if (held === undefined) this.#create(key);
    else if (choice < 80) this.#changeValue(key, held);
    else this.#changeCompactly(key, held);
  }

  /** Changes several elements as one command does. */
  #changeCompactly(key: string, { value }: ModelKey): void {
    const { keyspace } = this.#driver;
    keyspace.setCompactEffects(true);
    if (value.type === 'zset') this.#removeRanks(key, value.scores);
    for (let left = 1 + this.#random.below(4); left > 0; left--) {
      this.#lookUp(key);
      const held = this.model.get(key);
      if (held !== undefined) this.#changeValue(key, held);
    }
    keyspace.setCompactEffects(false);
  }

  #removeRanks(key: string, scores: Map<string, number>): void {
    const first = this.#random.below(scores.size);
    const removed = [...scores]
      .toSorted(([one, a], [other, b]) => a - b || (one < other ? -1 : 1))
      .slice(first, first + this.#random.below(6));
    const { sortedSets } = this.#driver.keyspace;
    sortedSets.removeRanks(fromLatin1(key), 0, key.length, first, removed.length);
    for (const [member] of removed) scores.delete(member);
    if (scores.size === 0) this.model.delete(key);
  }

  #name(): string {
    const number = this.#random.below(this.#options.keys);
    return `${PREFIXES[number % PREFIXES.length]}k${number}`;
  }

  /** Looks up the key as a command would, which deletes it if it has expired. */
  #lookUp(key: string): void {
    const held = this.model.get(key);
    if (held !== undefined && this.#isExpired(held)) this.model.delete(key);
    else if (held !== undefined && this.#dropFields(held)) this.expireAll();
    const { keyspace } = this.#driver;
    const type = keyspace.find(fromLatin1(key), 0, key.length);
    const expected = this.model.get(key)?.value.type ?? 'none';
    invariant(type === expected, `${key} is ${type}, not ${expected}`);
  }

  #isExpired({ expiresAtMs }: ModelKey): boolean {
    return expiresAtMs !== 0 && expiresAtMs < this.#driver.keyspace.nowMs;
  }

  /** Removes what the keyspace's active expiry removes. */
  expireAll(): void {
    while (this.#driver.keyspace.expireSlice(7) > 0);
    for (const [key, held] of this.model) {
      this.#dropFields(held);
      const isEmpty = held.value.type === 'hash' && held.value.fields.size === 0;
      if (isEmpty || this.#isExpired(held)) this.model.delete(key);
    }
  }

  /** Removes expired fields from the model. Returns true if there were any. */
  #dropFields({ value }: ModelKey): boolean {
    if (value.type !== 'hash') return false;
    const { fields, times } = value;
    const { nowMs } = this.#driver.keyspace;
    const before = times.size;
    for (const [field, time] of times) {
      if (time >= nowMs) continue;
      times.delete(field);
      fields.delete(field);
    }
    return times.size < before;
  }

  #expiry(): number {
    const random = this.#random;
    return random.chance(0.4) ? this.#driver.keyspace.nowMs + random.below(400) : 0;
  }

  #text(): string {
    const random = this.#random;
    const size = random.chance(0.02) ? random.below(9000) : random.below(90);
    if (random.chance(0.2)) return String(random.below(100_000) - 50_000);
    return 'v'.repeat(size) + this.#step;
  }

  #element(): string {
    const random = this.#random;
    if (random.chance(0.01)) return `e${'x'.repeat(random.below(6000))}`;
    return `e${random.below(this.#options.elements)}`;
  }

  #setString(key: string): void {
    const text = this.#text();
    const expiresAtMs = this.#expiry();
    this.#driver.set(key, text, expiresAtMs);
    this.model.set(key, { value: { type: 'string', text }, expiresAtMs });
  }

  #changeWhole(key: string, held: ModelKey | undefined): void {
    const random = this.#random;
    const other = this.#name();
    const choice = random.below(12);
    if (choice < 4) {
      this.#same(this.#driver.delete(key), this.model.delete(key));
    } else if (choice < 7) {
      const expiresAtMs = this.#expiry();
      this.#same(this.#driver.setExpiry(key, expiresAtMs), held !== undefined);
      if (held !== undefined) held.expiresAtMs = expiresAtMs;
    } else if (held !== undefined && other !== key) {
      this.#lookUp(other);
      if (choice < 10) this.#driver.rename(key, other);
      else this.#driver.copy(key, other);
      this.model.set(other, { value: copyOf(held.value), expiresAtMs: held.expiresAtMs });
      if (choice < 10) this.model.delete(key);
    }
  }

  #drop(key: string): void {
    if (this.#random.chance(0.3)) {
      this.#driver.keyspace.flushAll();
      this.model.clear();
      return;
    }
    const table = tableOfText(key);
    const physicalDb = Math.max(0, table - SLOT_COUNT);
    const dropsSlot = physicalDb === 0 && this.#random.chance(0.5);
    if (dropsSlot) this.#driver.keyspace.dropSlot(table);
    else this.#driver.keyspace.flush(physicalDb);
    for (const name of this.model.keys()) {
      const other = tableOfText(name);
      const isInDatabase = Math.max(0, other - SLOT_COUNT) === physicalDb;
      if (dropsSlot ? other === table : isInDatabase) this.model.delete(name);
    }
  }

  #create(key: string): void {
    const element = this.#element();
    const driver = this.#driver;
    const choice = this.#random.below(6);
    let value: ModelKey['value'];
    if (choice === 0) {
      value = { type: 'string', text: `\0\0\0${element}` };
      driver.overwrite(key, 3, element);
    } else if (choice === 1) {
      value = { type: 'hash', fields: new Map([[element, 'first']]), times: new Map() };
      this.#same(driver.hashSet(key, element, 'first'), true);
    } else if (choice === 2) {
      value = { type: 'list', elements: [element] };
      this.#same(driver.push(key, true, element), 1);
    } else if (choice === 3) {
      value = { type: 'set', members: new Set([element]) };
      this.#same(driver.setAdd(key, element), true);
    } else if (choice === 4) {
      const entries = new Map([[5, `field,${element}`]]);
      value = { ...emptyStream(), lastId: 5, entriesAdded: 1, entries };
      addEntry(driver.keyspace, key, 5, element);
    } else {
      value = { type: 'zset', scores: new Map([[element, 1.5]]) };
      this.#same(driver.sortedSetAdd(key, 1.5, element), 'added');
    }
    this.model.set(key, { value, expiresAtMs: 0 });
  }

  #changeValue(key: string, held: ModelKey): void {
    const driver = this.#driver;
    const element = this.#element();
    const removes = this.#random.chance(0.35);
    const { value } = held;
    let isEmpty = false;
    if (value.type === 'string') {
      const offset = this.#random.below(value.text.length + 5);
      const padded = value.text.padEnd(offset, '\0');
      value.text = padded.slice(0, offset) + element + padded.slice(offset + element.length);
      this.#same(driver.overwrite(key, offset, element), value.text.length);
    } else if (value.type === 'hash') {
      this.#changeHash(key, value, element, removes);
      isEmpty = value.fields.size === 0;
    } else if (value.type === 'set') {
      if (removes) this.#same(driver.setRemove(key, element), value.members.delete(element));
      else {
        this.#same(driver.setAdd(key, element), !value.members.has(element));
        value.members.add(element);
      }
      isEmpty = value.members.size === 0;
    } else if (value.type === 'zset') {
      this.#changeScores(key, value.scores, element, removes);
      isEmpty = value.scores.size === 0;
    } else if (value.type === 'stream') {
      changeStream(driver.keyspace, this.#random, key, value, element);
    } else {
      this.#changeList(key, value.elements, element);
      isEmpty = value.elements.length === 0;
    }
    if (isEmpty) this.model.delete(key);
  }

  #changeHash(key: string, { fields, times }: ModelHash, field: string, removes: boolean): void {
    const driver = this.#driver;
    const isNew = !fields.has(field);
    const time = this.#random.chance(0.2) ? this.#expiry() : 0;
    if (removes) {
      times.delete(field);
      this.#same(driver.hashDelete(key, field), fields.delete(field));
      return;
    }
    if (!isNew && this.#random.chance(0.2)) {
      driver.hashExpire(key, field, time);
    } else {
      const text = this.#text();
      const added =
        time === 0 ? driver.hashSet(key, field, text) : driver.hashSetUntil(key, field, time, text);
      this.#same(added, isNew);
      fields.set(field, text);
    }
    if (time === 0) times.delete(field);
    else times.set(field, time);
  }

  #changeScores(key: string, scores: Map<string, number>, member: string, removes: boolean): void {
    if (removes) {
      this.#same(this.#driver.sortedSetRemove(key, member), scores.delete(member));
      return;
    }
    const score = this.#random.below(20) / 4;
    const before = scores.get(member);
    const outcome = before === undefined ? 'added' : before === score ? 'unchanged' : 'updated';
    this.#same(this.#driver.sortedSetAdd(key, score, member), outcome);
    scores.set(member, score);
  }

  #changeList(key: string, elements: string[], element: string): void {
    const random = this.#random;
    const driver = this.#driver;
    const index = random.below(elements.length);
    const atHead = random.chance(0.5);
    const choice = random.below(20);
    if (choice < 9) {
      if (atHead) elements.unshift(element);
      else elements.push(element);
      this.#same(driver.push(key, atHead, element), elements.length);
    } else if (choice < 12) {
      if (atHead) elements.shift();
      else elements.pop();
      driver.pop(key, atHead);
    } else if (choice < 14) {
      elements.splice(index, 0, element);
      driver.insert(key, index, element);
    } else if (choice < 16) {
      elements[index] = element;
      driver.replace(key, index, element);
    } else if (choice < 18) {
      const count = 1 + random.below(6);
      elements.splice(index, count);
      driver.removeRange(key, index, count);
    } else {
      this.#removeEqual(key, elements, elements[index], 1 + random.below(3), !atHead);
    }
  }

  #removeEqual(
    key: string,
    elements: string[],
    element: string,
    maxCount: number,
    fromTail: boolean,
  ): void {
    let removed = 0;
    for (; removed < maxCount; removed++) {
      const at = fromTail ? elements.lastIndexOf(element) : elements.indexOf(element);
      if (at < 0) break;
      elements.splice(at, 1);
    }
    this.#same(this.#driver.removeEqual(key, element, maxCount, fromTail), removed);
  }

  #same<T>(got: T, expected: T): void {
    invariant(got === expected, `step ${this.#step}: ${String(got)}, not ${String(expected)}`);
  }
}

function tableOfText(key: string): number {
  return tableOf(fromLatin1(key), 0, key.length);
}
