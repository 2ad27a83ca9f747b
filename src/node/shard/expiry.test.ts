import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { Expiry } from './expiry.ts';

const STOPPED_CLOCK = { monotonicMs: () => 0, wallMs: () => 0 };

function fill(keyspace: Keyspace, count: number, turn = 0): void {
  for (let i = 0; i < count; i++) {
    const key = utf8(`key:${turn}:${i}`);
    keyspace.setString(key, 0, key.length, key, 0, key.length, 1);
  }
}

test('each tick deletes more while expired keys remain, then returns to the configured effort', () => {
  const keyspace = new Keyspace({ hashSeed: [1, 2] });
  const expiry = new Expiry(keyspace, STOPPED_CLOCK);
  const deletedIn = (ticks: number, effort = 1): number[] =>
    Array.from({ length: ticks }, () => {
      const before = keyspace.size;
      expiry.tick(effort);
      return before - keyspace.size;
    });
  fill(keyspace, 20_000);
  keyspace.nowMs = 2;
  expect(deletedIn(6)).toEqual([2, 3, 4, 5, 6, 0].map((ms) => ms * 1000));
  fill(keyspace, 3000);
  expect(deletedIn(2)).toEqual([2000, 1000]);
  fill(keyspace, 7000);
  expect(deletedIn(2, 10)).toEqual([6000, 1000]);
});

test('expiry keeps up with new keys when long iterations delay ticks', () => {
  const keyspace = new Keyspace({ hashSeed: [1, 2] });
  let nowMs = 0;
  const expiry = new Expiry(keyspace, { ...STOPPED_CLOCK, monotonicMs: () => nowMs });
  keyspace.nowMs = 2;
  for (let turn = 0; turn < 6; turn++) {
    fill(keyspace, 20_000, turn);
    nowMs += 50;
    expiry.tick(1);
    expect(keyspace.size).toBeLessThan(20_000);
  }
});

test('ticks missed while there was no backlog are not made up for', () => {
  const keyspace = new Keyspace({ hashSeed: [1, 2] });
  let nowMs = 0;
  const expiry = new Expiry(keyspace, { ...STOPPED_CLOCK, monotonicMs: () => nowMs });
  expiry.tick(1);
  fill(keyspace, 5000);
  keyspace.nowMs = 2;
  nowMs += 100;
  expiry.tick(1);
  expect(keyspace.size).toBe(3000);
});
