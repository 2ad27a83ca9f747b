import { expect, test } from 'vitest';
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, fromLatin1, latin1 } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import { MAX_CHUNKS } from '#storage/data/address.ts';
import { Arena, ArenaFullError } from '#storage/data/arena.ts';
import { testArena } from '#storage/data/testing/arena.ts';
import { StreamId } from './id.ts';
import { Stream } from './stream.ts';

function idOf(text: string): StreamId {
  const id = new StreamId();
  invariant(id.read(fromLatin1(text), 0, text.length), `${text} is an id`);
  return id;
}

function contentOf(fields: readonly string[]): Uint8Array {
  const writer = new ByteWriter();
  writer.leb128(fields.length / 2);
  for (const text of fields) writer.shortBlock(viewOf(fromLatin1(text)), 0, text.length);
  return writer.copy();
}

function shown({ bytes, start, end }: ByteRange): string {
  return latin1(bytes, start, end);
}

interface ModelEntry {
  readonly id: bigint;
  readonly fields: string;
}

function textOf(entries: readonly ModelEntry[]): string {
  return entries.map(({ id, fields }) => `${id} ${fields}`).join();
}

/** A stream and a model of its entries. */
class Checked {
  readonly stream: Stream;
  root: number;
  model: ModelEntry[] = [];

  constructor(arena: Arena) {
    this.stream = new Stream(arena);
    this.root = this.stream.create();
  }

  put(id: bigint, fields: readonly string[]): void {
    const { stream, model } = this;
    const content = contentOf(fields);
    stream.open(this.root);
    const isNew = stream.put(idAt(id), content, 0, content.length);
    const at = model.findIndex((entry) => entry.id >= id);
    invariant(isNew === (at < 0 || model[at].id !== id), 'put reports whether the id is new');
    if (!isNew) return;
    model.splice(at < 0 ? model.length : at, 0, { id, fields: JSON.stringify(fields) });
  }

  remove(id: bigint): void {
    const { stream, model } = this;
    stream.open(this.root);
    const wanted = idAt(id);
    const isThere = stream.entries.seek(wanted) && stream.entries.id.compare(wanted) === 0;
    const at = model.findIndex((entry) => entry.id === id);
    invariant(isThere === at >= 0, 'seek finds exactly the existing ids');
    if (!isThere) return;
    stream.removeEntry();
    model.splice(at, 1);
  }

  removeFirst(count: number): void {
    this.stream.open(this.root);
    this.stream.removeFirst(count);
    this.model.splice(0, count);
  }

  /** The current entry. */
  get here(): ModelEntry {
    const { entries } = this.stream;
    const fields: string[] = [];
    while (entries.nextField()) fields.push(shown(entries.field), shown(entries.value));
    invariant(fields.length === entries.fieldCount * 2, 'fieldCount matches the fields');
    return { id: numberOf(entries.id), fields: JSON.stringify(fields) };
  }

  check(): void {
    const { stream, model } = this;
    const { entries } = stream;
    stream.open(this.root);
    invariant(stream.length === model.length, 'the length is right');
    const forward: ModelEntry[] = [];
    for (let more = entries.seek(idAt(0n)); more; more = entries.next()) forward.push(this.here);
    invariant(textOf(forward) === textOf(model), 'entries are in order');
    const backward: ModelEntry[] = [];
    const highest = new StreamId();
    highest.setHighest();
    for (let more = entries.seekBack(highest); more; more = entries.previous()) {
      backward.push(this.here);
    }
    invariant(
      textOf(backward.toReversed()) === textOf(model),
      'entries are in order when read backward',
    );
  }

  checkSeek(id: bigint): void {
    const { stream, model } = this;
    stream.open(this.root);
    const after = model.filter((entry) => entry.id >= id).slice(0, 1);
    const before = model.filter((entry) => entry.id <= id).slice(-1);
    const found = stream.entries.seek(idAt(id)) ? [this.here] : [];
    invariant(textOf(found) === textOf(after), 'seek goes to the next');
    const foundBack = stream.entries.seekBack(idAt(id)) ? [this.here] : [];
    invariant(textOf(foundBack) === textOf(before), 'seekBack goes to the one before');
  }

  free(): void {
    while (this.root !== 0) this.root = this.stream.freeSlice(this.root, 50);
  }
}

function idAt(number: bigint): StreamId {
  const id = new StreamId();
  id.view.setBigUint64(0, number >> 64n);
  id.view.setBigUint64(8, number & 0xffffffffffffffffn);
  return id;
}

function numberOf({ view }: StreamId): bigint {
  return (view.getBigUint64(0) << 64n) | view.getBigUint64(8);
}

/** Returns a random id that is close to the others in milliseconds or sequence number. Some ids are huge. */
function someId(random: Prng, range: number): bigint {
  const ms = BigInt(random.below(range));
  const sequence = BigInt(random.below(3));
  if (random.chance(0.02)) return ((2n ** 53n + ms) << 64n) | sequence;
  if (random.chance(0.02)) return (ms << 64n) | (2n ** 60n + sequence);
  return (ms << 64n) | sequence;
}

function someFields(random: Prng): string[] {
  const fields = random.chance(0.8) ? ['f1', 'f2'] : [`g${random.below(3)}`];
  const length = random.chance(0.01) ? 6000 : random.below(random.chance(0.1) ? 300 : 12);
  return fields.flatMap((field) => [field, 'v'.repeat(length)]);
}

for (const [seed, range, nodeEntries, nodeBytes] of [
  [1, 40, 100, 4096],
  [2, 5000, 100, 4096],
  [3, 5000, 3, 4096],
  [4, 2000, 100, 100],
  [5, 2000, 0, 0],
]) {
  test(`entries stay sorted by id under random insertions and removals (seed ${seed})`, () => {
    const random = new Prng(seed);
    const arena = testArena();
    const checked = new Checked(arena);
    checked.stream.entries.nodeEntries = nodeEntries;
    checked.stream.entries.nodeBytes = nodeBytes;
    for (let step = 0; step < 3000; step++) {
      const grows = Math.floor(step / 750) % 2 === 0;
      if (random.chance(grows ? 0.8 : 0.3)) {
        const last = checked.model.at(-1)?.id ?? 0n;
        const isNext = random.chance(0.5) && last < 2n ** 110n;
        checked.put(isNext ? last + 1n : someId(random, range), someFields(random));
      } else if (random.chance(0.05)) {
        checked.removeFirst(random.below(Math.min(checked.model.length, 150) + 1));
      } else {
        const some = checked.model[random.below(checked.model.length + 1)];
        checked.remove(some === undefined ? someId(random, range) : some.id);
      }
      checked.checkSeek(someId(random, range));
      if (step % 200 === 0) checked.check();
    }
    checked.check();
    const copy = checked.stream.copy(checked.root);
    checked.free();
    checked.root = copy;
    checked.check();
    checked.free();
    // The tree may keep a few preallocated nodes.
    expect(arena.usedBytes, `seed ${seed}`).toBeLessThanOrEqual(16 * 1024);
  });
}

test('a stream of 10^5 small entries uses less than 14 bytes per entry', () => {
  const arena = testArena();
  const stream = new Stream(arena);
  const root = stream.create();
  const content = contentOf(['f1', 'v1', 'f2', 'v2']);
  stream.open(root);
  const id = new StreamId();
  for (let i = 0; i < 100_000; i++) {
    id.set(1_700_000_000_000 + Math.floor(i / 3), i % 3);
    stream.put(id, content, 0, content.length);
  }
  expect(arena.usedBytes / 100_000).toBeLessThan(14);
  expect(Math.abs(stream.memoryBytes(root) - arena.usedBytes)).toBeLessThan(10_000);
  expect(stream.nodeCount).toBe(1000);
});

test('approximate and exact trimming remove as many entries as in Redis', () => {
  const stream = new Stream(testArena());
  stream.open(stream.create());
  stream.entries.nodeEntries = 10;
  const content = contentOf(['f', 'v']);
  for (let i = 1; i <= 95; i++) stream.put(idOf(`${i}-0`), content, 0, content.length);
  const { entries, root } = stream;
  const byLength = (most: number, exactly: boolean, limit: number): number =>
    entries.countToTrim(root, stream.length, most, null, exactly, limit);
  expect(byLength(95, true, 0)).toBe(0);
  expect(byLength(42, true, 0)).toBe(53);
  expect(byLength(42, false, 0)).toBe(50);
  expect(byLength(42, false, 25)).toBe(20);
  expect(byLength(0, false, 0)).toBe(95);
  expect(byLength(0, true, 0)).toBe(95);
  const byId = (id: string, exactly: boolean, limit: number): number =>
    entries.countToTrim(root, stream.length, 0, idOf(id), exactly, limit);
  expect(byId('0-0', true, 0)).toBe(0);
  expect(byId('30-5', true, 0)).toBe(30);
  expect(byId('34-5', true, 0)).toBe(34);
  expect(byId('34-5', false, 0)).toBe(30);
  expect(byId('34-5', false, 15)).toBe(10);
  expect(byId('99-5', false, 0)).toBe(95);
});

interface ModelPending {
  readonly consumer: string;
  readonly at: number;
  readonly count: number;
}

test('pending entries stay sorted and correctly counted for the group and each consumer', () => {
  for (const [seed, range] of [
    [1, 30],
    [2, 1000],
    [3, 20_000],
  ]) {
    const random = new Prng(seed);
    const arena = testArena();
    const stream = new Stream(arena);
    let root = stream.create();
    const { groups } = stream;
    const model = new Map<bigint, ModelPending>();
    const names = new Set<string>();
    const name = fromLatin1('group');
    stream.open(root);
    groups.create(name, 0, 5, idOf('0-0'), 0);
    const goTo = (): void => {
      stream.open(root);
      expect(groups.find(name, 0, 5)).toBe(true);
    };
    const give = (id: bigint, step: number): void => {
      const consumer = `c${random.below(8)}`;
      const bytes = fromLatin1(consumer);
      if (!groups.findConsumer(bytes, 0, bytes.length)) {
        invariant(!names.has(consumer), 'a consumer that was made is found');
        groups.createConsumer(bytes, 0, bytes.length, step);
        names.add(consumer);
      }
      if (groups.pending.find(idAt(id))) groups.claimPending(step, step % 7);
      else groups.addPending(idAt(id), step, step % 7);
      model.set(id, { consumer, at: step, count: step % 7 });
    };
    const check = (consumer: string | null): void => {
      goTo();
      const bytes = fromLatin1(consumer ?? '');
      if (consumer !== null && !groups.findConsumer(bytes, 0, bytes.length)) return;
      const { pending } = groups;
      const owner = groups.consumerName;
      const found: unknown[] = [];
      const number = groups.consumerNumber;
      let more = groups.seekPending(idOf('0-0'), consumer !== null);
      for (; more; more = pending.next(number)) {
        groups.readOwnerName(owner);
        const { deliveredAtMs: at, deliveryCount: count } = pending;
        found.push([numberOf(pending.id), { consumer: shown(owner), at, count }]);
      }
      const expected = [...model]
        .filter(([, held]) => consumer === null || held.consumer === consumer)
        .sort(([a], [b]) => (a < b ? -1 : 1));
      expect(found).toEqual(expected);
      const count = consumer === null ? groups.pendingCount : groups.consumerPendingCount;
      expect(count).toBe(expected.length);
    };
    let top = 0n;
    for (let step = 0; step < 12_000; step++) {
      goTo();
      const grows = Math.floor(step / 3000) % 2 === 0;
      if (random.chance(grows ? 0.7 : 0.3)) {
        give(random.chance(0.7) ? ++top : BigInt(random.below(range)), step);
      } else if (random.chance(0.002)) {
        const consumer = `c${random.below(8)}`;
        if (groups.findConsumer(fromLatin1(consumer), 0, 2)) groups.deleteConsumer();
        names.delete(consumer);
        for (const [id, held] of model) if (held.consumer === consumer) model.delete(id);
      } else {
        const first = model.keys().next().value ?? 0n;
        const id = random.chance(0.7) ? first : BigInt(random.below(range));
        invariant(
          groups.pending.find(idAt(id)) === model.has(id),
          'find reports whether the id is pending',
        );
        if (model.delete(id)) groups.removePending();
      }
      if (step % 1000 === 0) {
        check(null);
        check(`c${random.below(8)}`);
        const copy = stream.copy(root);
        while (root !== 0) root = stream.freeSlice(root, 20);
        root = copy;
      }
    }
    check(null);
    expect(groups.consumerCount).toBe(names.size);
    goTo();
    groups.destroy();
    while (root !== 0) root = stream.freeSlice(root, 20);
    expect(arena.usedBytes, `seed ${seed}`).toBeLessThanOrEqual(16 * 1024);
  }
});

test('a change in a full arena leaves the stream unchanged', () => {
  const arena = new Arena(1, 3);
  const checked = new Checked(arena);
  const random = new Prng(6);
  let id = 0n;
  let refused = 0;
  while (refused < 20) {
    id++;
    try {
      checked.put(id, ['f', 'v'.repeat(random.below(60_000))]);
    } catch (error) {
      if (!(error instanceof ArenaFullError)) throw error;
      refused++;
      if (refused % 5 === 0) checked.removeFirst(50);
    }
  }
  checked.check();
  expect(() => checked.stream.copy(checked.root)).toThrow(ArenaFullError);
  checked.check();
});

test('ids are parsed and formatted as in Redis', () => {
  const to = new Uint8Array(64);
  const round = (text: string, missing?: 'lowest' | 'highest'): string | null => {
    const id = new StreamId();
    if (!id.read(fromLatin1(text), 0, text.length, missing)) return null;
    const end = id.write(to, 0);
    expect(latin1(to, 0, end)).toBe(id.toString());
    return id.toString();
  };
  expect(round('5-3')).toBe('5-3');
  for (const id of ['999999999-1000000000', '1700000000023-10', '9007199254740991-2000000007']) {
    expect(round(id)).toBe(id);
  }
  expect(round('5')).toBe('5-0');
  expect(round('5', 'highest')).toBe('5-18446744073709551615');
  expect(round('18446744073709551615-18446744073709551615')).not.toBeNull();
  expect(round('9007199254740993-9007199254740991')).toBe('9007199254740993-9007199254740991');
  expect(round('007-+8')).toBe('7-8');
  for (const text of ['18446744073709551616-0', '-1', '5-', '', 'a', '5-3-1', '5 ']) {
    expect([text, round(text)]).toEqual([text, null]);
  }
  const id = idOf('5-18446744073709551615');
  expect([id.increment(), id.toString()]).toEqual([true, '6-0']);
  expect([id.decrement(), id.toString()]).toEqual([true, '5-18446744073709551615']);
  id.setHighest();
  expect(id.increment()).toBe(false);
  id.setLowest();
  expect([id.decrement(), id.isLowest]).toEqual([false, true]);
});

/** Adds a group in which some of the entries are pending. */
function addGroup({ stream, root, model }: Checked, random: Prng): void {
  stream.open(root);
  const { groups } = stream;
  groups.create(fromLatin1('group'), 0, 5, idOf('0-0'), 0);
  for (const name of ['a', 'b']) groups.createConsumer(fromLatin1(name), 0, 1, 5);
  for (const { id } of model) if (random.chance(0.7)) groups.addPending(idAt(id), 5, 1);
}

/** Describes the ids and consumers of the pending entries of all groups. */
function pendingOf({ stream, root }: Checked): string {
  stream.open(root);
  const { groups } = stream;
  const { pending } = groups;
  const out: string[] = [];
  for (let more = groups.goTo(0); more; more = groups.next()) {
    for (let is = groups.goToConsumer(0); is; is = groups.nextConsumer()) {
      out.push(shown(groups.consumerName), String(groups.consumerPendingCount));
    }
    for (let is = groups.seekPending(idOf('0-0'), false); is; is = pending.next(-1)) {
      groups.readOwnerName(groups.consumerName);
      out.push(`${pending.id.toString()} ${shown(groups.consumerName)}`);
    }
  }
  return out.join();
}

test('compaction preserves the content of streams and releases memory', () => {
  const random = new Prng(9);
  const arena = testArena();
  const all: Checked[] = [];
  const contents = [1, 20, 400, 900, 1500].map((size) => contentOf(['field', 'v'.repeat(size)]));
  for (let i = 0; i < 3000; i++) {
    const checked = new Checked(arena);
    const size = i % 600 === 0 ? 2000 : random.below(50);
    for (let id = 1; id <= size; id++) {
      const content = contents[random.below(contents.length)];
      checked.stream.open(checked.root);
      checked.stream.put(idAt(BigInt(id)), content, 0, content.length);
    }
    checked.stream.open(checked.root);
    const { entries } = checked.stream;
    for (let more = entries.seek(idAt(0n)); more; more = entries.next()) {
      checked.model.push(checked.here);
    }
    addGroup(checked, random);
    all.push(checked);
  }
  const left = all.filter((checked, i) => {
    if (i % 10 === 0) return true;
    checked.free();
    return false;
  });
  const pending = left.map(pendingOf);
  const before = arena.reservedBytes;
  const { usedBytes } = arena;
  for (let pass = 0; pass < 5; pass++) {
    for (const checked of left) {
      let cursor = 0;
      do {
        cursor = checked.stream.compactSlice(checked.root, cursor, 100);
        checked.root = checked.stream.root;
      } while (cursor !== 0);
    }
  }
  expect(arena.usedBytes).toBeLessThanOrEqual(usedBytes);
  expect(arena.reservedBytes).toBeLessThanOrEqual(before * 0.75);
  for (const checked of left) checked.check();
  expect(left.map(pendingOf)).toEqual(pending);
});

test('a change leaves the stream unchanged if any of its allocations fails', () => {
  for (const size of [1, 56, 57, 900, 2000]) {
    const arena = new Arena(MAX_CHUNKS - 2);
    const checked = new Checked(arena);
    const random = new Prng(size);
    for (let i = 1; i <= size; i++) checked.put(BigInt(i * 2), ['f', 'v'.repeat(64)]);
    addGroup(checked, random);
    const filled: number[] = [];
    for (let length = 1 << 16; length >= 8; length >>= 1) {
      let block = arena.allocOrNone(length);
      for (; block !== 0; block = arena.allocOrNone(length)) filled.push(block);
    }
    const pending = pendingOf(checked);
    // Free a few blocks at a time, so that each allocation fails in turn.
    let done = 0;
    for (let failures = 0; done < 3; failures++) {
      try {
        if (done === 0) checked.put(BigInt(size * 2 + 2), ['other', 'x'.repeat(5000)]);
        done = Math.max(done, 1);
        if (done === 1) {
          checked.stream.open(checked.root);
          checked.stream.groups.find(fromLatin1('group'), 0, 5);
          checked.stream.groups.createConsumer(fromLatin1('c'), 0, 1, 5);
        }
        done = Math.max(done, 2);
        const copy = checked.stream.copy(checked.root);
        while (checked.root !== 0) checked.root = checked.stream.freeSlice(checked.root, 100);
        checked.root = copy;
        done = 3;
      } catch (error) {
        if (!(error instanceof ArenaFullError)) throw error;
        if (failures % 20 === 0) checked.check();
        if (done < 2) invariant(pendingOf(checked) === pending, 'pending entries are unchanged');
        for (let i = 0; i < 64; i++) arena.free(filled.pop() ?? 0);
      }
    }
    checked.check();
    expect(pendingOf(checked).replace(',c,0', '')).toBe(pending);
  }
});
