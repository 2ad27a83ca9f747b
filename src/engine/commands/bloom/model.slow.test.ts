/** Compares Bloom filters with a model that computes with BigInt, and checks each way in which a filter is copied. */
import { describe, expect, test } from 'vitest';
import { ByteWriter, fromLatin1, latin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { sealed } from '#storage/rdb/testing/forms.ts';
import { FileMaker, fileOf, load } from '#storage/snapshot/testing/file.ts';

const M = 0xc6a4a7935bd1e995n;
const times = (value: bigint): bigint => BigInt.asUintN(64, value * M);
const shifted = (value: bigint): bigint => value ^ (value >> 47n);
const bulkOf = (reply: string): string =>
  reply.slice(reply.indexOf('\n', reply.indexOf('$')) + 1, -2);

function murmur(item: string, seed: bigint): bigint {
  let hash = seed ^ times(BigInt(item.length));
  for (let at = 0; at < item.length; at += 8) {
    const word = Buffer.from(item.slice(at, at + 8).padEnd(8, '\0'), 'latin1').readBigUInt64LE();
    hash = times(hash ^ (at + 8 <= item.length ? times(shifted(times(word))) : word));
  }
  return shifted(times(shifted(hash)));
}

class ModelLayer {
  readonly capacity: number;
  readonly errorRate: number;
  readonly bytes: Uint8Array;
  items = 0;

  constructor(capacity: number, errorRate: number) {
    this.capacity = capacity;
    this.errorRate = errorRate;
    const bits = Math.floor((capacity * -Math.log(errorRate)) / Math.LN2 ** 2);
    this.bytes = new Uint8Array(Math.ceil(bits / 64) * 8);
  }

  bitsOf(item: string): number[] {
    const a = murmur(item, M);
    const b = murmur(item, a);
    return Array.from({ length: Math.ceil(-Math.log2(this.errorRate)) }, (_, i) =>
      Number(BigInt.asUintN(64, a + BigInt(i) * b) % BigInt(this.bytes.length * 8)),
    );
  }

  has(item: string): boolean {
    return this.bitsOf(item).every((bit) => (this.bytes[bit >>> 3] & (1 << (bit % 8))) !== 0);
  }
}

function addToModel(layers: ModelLayer[], item: string): boolean {
  if (layers.some((layer) => layer.has(item))) return false;
  const { items, capacity, errorRate } = layers[layers.length - 1];
  if (items === capacity) layers.push(new ModelLayer(capacity * 2, errorRate / 2));
  const last = layers[layers.length - 1];
  for (const bit of last.bitsOf(item)) last.bytes[bit >>> 3] |= 1 << (bit % 8);
  last.items++;
  return true;
}

function chunksOf(engine: Engine, key: string): [iterator: string, chunk: string][] {
  const chunks: [string, string][] = [];
  for (let iterator = '0'; ;) {
    const reply = engine.call('BF.SCANDUMP', key, iterator);
    iterator = reply.split('\r\n', 2)[1].slice(1);
    if (iterator === '0') return chunks;
    chunks.push([iterator, bulkOf(reply)]);
  }
}

function replicaOf(effects: Uint8Array, conflicts: string[] = []): Keyspace {
  const replica = new Keyspace({ hashSeed: [3, 4] });
  replica.role = 'replica';
  replica.recording = false;
  replica.conflicts.listener = ({ reason }) => conflicts.push(reason);
  replica.apply(effects, 0, effects.length);
  return replica;
}

describe.each([
  [1, 3],
  [2, 900],
  [3, 40_000],
])('seed %i, capacity %i', (seed, capacity) => {
  const random = new Prng(seed);
  const randomText = (length: number): string =>
    String.fromCharCode(...Array.from({ length }, () => random.below(256)));
  const randomItem = (): string => randomText(random.below(30));

  /** Changes the filter `k` in every way that keeps it a filter. */
  function change(engine: Engine): void {
    engine.keyspace.setCompactEffects(true);
    engine.call('BF.MADD', 'k', randomItem(), randomItem(), randomItem());
    engine.keyspace.setCompactEffects(false);
    const chunk = random.chance(0.5) ? '\0'.repeat(random.below(2500)) : randomText(3);
    const iterator = 1 + chunk.length + random.below(capacity);
    engine.call('BF.LOADCHUNK', 'k', String(iterator), fromLatin1(chunk));
  }

  function filled(): Engine {
    const engine = new Engine();
    engine.call('BF.RESERVE', 'k', '0.01', String(capacity));
    engine.call('BF.MADD', 'k', ...Array.from({ length: 10 }, randomItem));
    return engine;
  }

  test('replies and bits equal those of the model, also on a replica', () => {
    const engine = new Engine();
    const layers = [new ModelLayer(capacity, 0.005)];
    engine.call('BF.RESERVE', 'k', '0.01', String(capacity));
    for (let i = 0; i < 300; i++) {
      const item = randomItem();
      const isNew = addToModel(layers, item);
      expect(engine.call('BF.ADD', 'k', fromLatin1(item))).toBe(`:${Number(isNew)}\r\n`);
      expect(engine.call('BF.EXISTS', 'k', fromLatin1(item))).toBe(':1\r\n');
    }
    const chunks = chunksOf(engine, 'k').map(([, chunk]) => chunk);
    expect(chunks.slice(1)).toEqual(layers.map(({ bytes }) => latin1(bytes)));
    expect(engine.replica().digest()).toBe(engine.keyspace.digest());
  });

  test('undo restores the digest', () => {
    const engine = filled();
    const { keyspace } = engine;
    const before = keyspace.digest();
    keyspace.openBatch = 2;
    keyspace.committed(1);
    for (let i = 0; i < 30; i++) change(engine);
    engine.call('COPY', 'k', '{k}copy');
    engine.call('BF.ADD', '{k}copy', 'a');
    engine.call('RENAME', '{k}copy', 'k');
    engine.call('BF.ADD', 'new', 'a');
    expect(engine.replica().digest()).toBe(keyspace.digest());
    expect(keyspace.undo(1)).toBe(true);
    expect(keyspace.digest()).toBe(before);
  });

  test('a snapshot has the filter as it was at the start', () => {
    const engine = filled();
    for (let round = 0; round < 3; round++) {
      const before = engine.keyspace.digest();
      const maker = new FileMaker();
      maker.writer.begin(engine.keyspace);
      do change(engine);
      while (!maker.writer.step(2));
      expect(load(maker.bytes).driver.keyspace.digest()).toBe(before);
    }
    const pass = engine.keyspace.startDigestPass(0, 16_383);
    while (!pass.step(1000));
    expect(engine.keyspace.digest()).toBe(load(fileOf(engine.keyspace)).digest);
  });

  test('a slot migration copies the filter while it changes', () => {
    const engine = filled();
    const { keyspace } = engine;
    const out = new ByteWriter();
    const copy = keyspace.copySlots(0, 16_383, out);
    for (let isDone = false; !isDone;) {
      keyspace.effects.clear();
      isDone = copy.step(500);
      change(engine);
      copy.forward(keyspace.effects.bytes, 0, keyspace.effects.length);
    }
    const conflicts: string[] = [];
    expect(replicaOf(out.copy(), conflicts).digest()).toBe(keyspace.digest());
    expect([conflicts, copy.needsWritePause]).toEqual([[], false]);
  });

  test('RESTORE and BF.LOADCHUNK recreate the filter', () => {
    const engine = filled();
    const [restored, loaded] = [new Engine([5, 6]), new Engine([7, 8])];
    restored.call('RESTORE', 'k', '0', fromLatin1(bulkOf(engine.call('DUMP', 'k'))));
    for (const [iterator, chunk] of chunksOf(engine, 'k'))
      loaded.call('BF.LOADCHUNK', 'k', iterator, fromLatin1(chunk));
    for (const copy of [restored.keyspace, restored.replica(), loaded.keyspace, loaded.replica()])
      expect(copy.digest()).toBe(engine.keyspace.digest());
  });

  test('damaged headers, payloads and effects leave a keyspace that a snapshot can hold', () => {
    const source = filled();
    const payload = fromLatin1(bulkOf(source.call('DUMP', 'k'))).slice(0, -8);
    const header = fromLatin1(chunksOf(source, 'k')[0][1]);
    const damaged = (bytes: Uint8Array): Uint8Array =>
      bytes.with(random.below(Math.min(bytes.length, 120)), random.below(256));
    const engine = new Engine();
    engine.keyspace.conflicts.listener = () => undefined;
    engine.limits = { ...engine.limits, bulkBytes: 100_000 };
    for (let i = 0; i < 60; i++) {
      const effects = damaged(source.keyspace.effects.copy());
      engine.call('DEL', 'k');
      engine.keyspace.recording = false;
      engine.keyspace.apply(effects, 0, effects.length);
      engine.keyspace.recording = true;
      engine.call('RESTORE', `r${i}`, '0', sealed(damaged(payload)));
      engine.call('BF.LOADCHUNK', `l${i}`, '1', damaged(header));
      for (const key of ['k', `r${i}`, `l${i}`]) {
        const isAdded = engine.call('BF.ADD', key, 'a').startsWith(':');
        expect(engine.call('BF.EXISTS', key, 'a')).toBe(`:${Number(isAdded)}\r\n`);
        engine.call('DUMP', key);
      }
    }
    // A damaged effect can also change content without a slot, which the head of this file lacks.
    const loaded = load(fileOf(engine.keyspace)).driver.keyspace;
    expect(loaded.digestOf(0, 16_383)).toBe(engine.keyspace.digestOf(0, 16_383));
  });
});
