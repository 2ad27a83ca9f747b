import { expect, test } from 'vitest';
import { ByteWriter, fromLatin1, latin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { slotOfKey } from '#base/slot.ts';
import { SEED } from '#base/testing/seeds.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { prefixOf } from '#storage/keyspace/databases.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { fileOf, HEAD, load } from '#storage/snapshot/testing/file.ts';
import { EFFECT, OPERANDS } from './effects.ts';

/** A replica that has applied what these commands log, and the conflicts that it reports from now on. */
function replicaOf(lines: readonly string[], hashSeed: readonly [number, number] = [1, 2]) {
  const driver = new Driver('replica', hashSeed);
  const apply = (effects: Uint8Array): number => driver.keyspace.apply(effects, 0, effects.length);
  apply(effectsOf(lines));
  const conflicts: string[] = [];
  driver.keyspace.conflicts.listener = ({ key, reason }) =>
    conflicts.push(`${key === null ? '-' : latin1(key)}: ${reason}`);
  return { driver, apply, conflicts };
}

/** The effects of `lines`, when they run after `before`. */
function effectsOf(lines: readonly string[], before: readonly string[] = []): Uint8Array {
  const engine = new Engine();
  for (const line of before) engine.call(...line.split(' '));
  engine.keyspace.effects.clear();
  for (const line of lines) engine.call(...line.split(' '));
  return engine.keyspace.effects.copy();
}

test.each([
  ['RPUSH k a', [], 'SADD k m', 'setAdd does not fit: the key holds a list'],
  [
    'SET k v',
    [],
    'XGROUP CREATE k g 0 MKSTREAM',
    'streamGroup does not fit: the key holds a string',
  ],
  ['SET z v', ['SET k v'], 'DEL k', 'delete does not fit: the key does not exist'],
  ['RPUSH k a', ['RPUSH k a b c'], 'LSET k 2 x', 'listReplace does not fit: an operand is out'],
  ['HSET k a 1', ['HSET k a 1 b 2'], 'HDEL k b', 'hashDelete does not fit: the value does not'],
])(
  'after %s, a conflicting effect is skipped and the rest of the entry is applied',
  (own, before, command, reason) => {
    const { driver, apply, conflicts } = replicaOf([own]);
    apply(effectsOf(['SET first 1', command, 'SET last 2'], before));
    expect(conflicts).toEqual([expect.stringContaining(`k: ${reason}`)]);
    const expected = replicaOf([own, 'SET first 1', 'SET last 2']).driver;
    expect(driver.describeAll()).toEqual(expected.describeAll());
  },
);

test('stray keys in unowned slots are dropped when the shard imports those slots', () => {
  const { driver, conflicts } = replicaOf(['SET {a}stray 1', 'SET b 2']);
  const arriving = effectsOf(['SET {a}real 3']);
  const slot = slotOfKey(fromLatin1('a'), 0, 1);
  driver.keyspace.staged.apply(arriving, 0, arriving.length);
  driver.keyspace.staged.adopt(slot, slot);
  expect([...driver.describeAll().keys()].sort()).toEqual(['b', '{a}real']);
  expect(conflicts).toHaveLength(1);
});

const NAMES = ['string', 'hash', 'list', 'set', 'zset', 'stream', 'absent'];
const CONTENT = [
  'SET string v',
  'HSET hash a 1 b 2',
  'RPUSH list a b a',
  'SADD set a b',
  'ZADD zset 1 a 2 b',
  'XADD stream 0-1 a b',
  'XADD stream 0-2 a b',
  'XGROUP CREATE stream a 0',
  'XREADGROUP GROUP a b COUNT 1 STREAMS stream >',
  'RPUSH bystander x y',
];
const streamId = (sequence: number): string => '\0'.repeat(15) + String.fromCharCode(sequence);
const STRINGS = [
  '',
  'a',
  'a',
  'b',
  'b',
  ...NAMES,
  ...[0, 1, 2, 3].map(streamId),
  '\x01\x01a\x01b',
  '\x05x',
];
const NUMBERS = [0, 1, 2, -1, 2e12, NaN, Infinity];
const KEY_OPS = Object.values(EFFECT).filter(
  (op) => op !== EFFECT.flushAll && op !== EFFECT.dropSlot,
);

/** Well-formed effects with arbitrary operands; sometimes the entry is cut short or ends in an unknown op. */
function randomEffects(random: Prng): Uint8Array {
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)];
  const writer = new ByteWriter();
  const text = (value: string): void => {
    writer.leb128(value.length);
    writer.raw(fromLatin1(value));
  };
  const series = (): void => {
    const ops = Array.from({ length: random.below(4) }, () => pick(KEY_OPS));
    writer.uint16(ops.length + Number(random.chance(0.1)));
    for (const op of ops) {
      writer.uint8(op);
      operands(op);
    }
  };
  const operands = (op: number): void => {
    for (const operand of OPERANDS[op] ?? []) {
      const flags = random.below(8);
      if (operand === 'bytes') text(pick(STRINGS));
      else if (operand === 'series') series();
      else if (operand === 'integer') writer.leb128(pick([0, 1, 2, 3, 100, 2 ** 40]));
      else if (operand !== 'float64') writer.uint8(flags);
      if (operand === 'float64' || (operand === 'flags' && flags % 2 === 1))
        writer.float64(pick(NUMBERS));
    }
  };
  for (let left = 1 + random.below(8); left > 0; left--) {
    const op = random.chance(0.1) ? EFFECT.series : pick(KEY_OPS);
    const isStream = op >= EFFECT.streamAdd && op < EFFECT.hashSetUntil && random.chance(0.7);
    writer.uint8(op);
    text(random.chance(0.02) ? latin1(prefixOf(0)) : isStream ? 'stream' : pick(NAMES));
    operands(op);
  }
  if (random.chance(0.05)) writer.uint8(pick([0, 99, 255]));
  const effects = writer.copy();
  return random.chance(0.05) ? effects.subarray(0, random.below(effects.length)) : effects;
}

test(`arbitrary effects leave all members identical, with a snapshot that loads (SEED=${SEED})`, () => {
  const random = new Prng(SEED);
  for (let round = 0; round < 10; round++) {
    const [one, other] = [replicaOf(CONTENT, [1, 2]), replicaOf(CONTENT, [3, 4])];
    const bystander = one.driver.find('bystander');
    for (let entry = 0; entry < 300; entry++) {
      const effects = randomEffects(random);
      one.apply(effects);
      other.apply(effects);
    }
    expect(one.conflicts).toEqual(other.conflicts);
    expect(one.conflicts).not.toEqual([]);
    const digest = one.driver.keyspace.digest();
    expect(other.driver.keyspace.digest()).toBe(digest);
    const { libraries, scripts, indexCatalog, following } = one.driver.keyspace;
    const head = {
      ...HEAD,
      formatLevel: 6,
      libraries: libraries.all,
      scripts: scripts.all,
      indexCatalog: indexCatalog.all,
      following: following.all,
    };
    expect(load(fileOf(one.driver.keyspace, head)).driver.keyspace.digest()).toBe(digest);
    expect(one.driver.find('bystander')).toEqual(bystander);
  }
});
