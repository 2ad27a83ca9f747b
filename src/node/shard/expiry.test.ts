import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { Expiry } from './expiry.ts';

function fill(keyspace: Keyspace, count: number, turn = 0): void {
  for (let i = 0; i < count; i++) {
    const key = utf8(`key:${turn}:${i}`);
    keyspace.setString(key, 0, key.length, key, 0, key.length, 1);
  }
}

/** Deleting a key takes a microsecond. */
function start() {
  const keyspace = new Keyspace({ hashSeed: [1, 2] });
  const time = { nowMs: 0 };
  const expireSlice = keyspace.expireSlice.bind(keyspace);
  keyspace.expireSlice = (maxKeys) => {
    const count = expireSlice(maxKeys);
    time.nowMs += count / 1000;
    return count;
  };
  keyspace.nowMs = 2;
  const expiry = new Expiry(keyspace, { monotonicMs: () => time.nowMs, wallMs: () => 0 });
  /** Returns the keys that each iteration of one tick deletes. */
  const tick = (effort = 1): number[] => {
    const counts: number[] = [];
    const endMs = time.nowMs + 10;
    expiry.tick(time.nowMs, effort);
    for (let continues = true; continues;) {
      const before = keyspace.size;
      continues = expiry.turn(true);
      counts.push(before - keyspace.size);
    }
    time.nowMs = endMs;
    return counts;
  };
  return { keyspace, time, expiry, tick };
}

const thousands = (counts: number[]): number =>
  Math.round(counts.reduce((sum, count) => sum + count) / 1000);

test('ticks delete more while expired keys remain, then return to the configured effort', () => {
  const { keyspace, time, expiry, tick } = start();
  fill(keyspace, 10_000);
  expect(thousands(tick())).toBe(2);
  for (; time.nowMs < 4000; time.nowMs += 10) expiry.tick(time.nowMs, 1);
  expect([tick(), tick(), tick()].map(thousands)).toEqual([6, 2, 0]);
  fill(keyspace, 10_000);
  expect([tick(), tick(10)].map(thousands)).toEqual([2, 6]);
});

test('expiry keeps up with new keys when long iterations delay ticks', () => {
  const { keyspace, time, expiry } = start();
  for (let turn = 0; turn < 6; turn++) {
    fill(keyspace, 20_000, turn);
    time.nowMs += 50;
    expiry.tick(time.nowMs, 1);
    expiry.turn(true);
    expect(keyspace.size).toBeLessThan(20_000);
  }
});

test('an iteration deletes few keys, also after the member was idle', () => {
  const { keyspace, time, tick } = start();
  tick();
  fill(keyspace, 5000);
  time.nowMs += 100;
  expect(Math.max(...tick(), ...tick())).toBeLessThanOrEqual(125);
});

test('a backlog that shrinks keeps the configured effort, however long it lasts or ticks are late', () => {
  const { keyspace, time, tick } = start();
  fill(keyspace, 12_000);
  for (const lateMs of [0, 50, 5000, 0]) {
    time.nowMs += lateMs;
    expect(thousands(tick())).toBe(2);
  }
});
