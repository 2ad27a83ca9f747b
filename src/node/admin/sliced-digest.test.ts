import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { SlicedDigest } from './sliced-digest.ts';

const VALUE = new Uint8Array(1 << 20);

/** A member with `mebibytes` of strings. */
function memberWith(mebibytes: number) {
  const { keyspace } = new Driver('replica');
  const write = (count: number): void => {
    for (let i = 0; i < count; i++) {
      const key = Uint8Array.of(i);
      keyspace.setString(key, 0, 1, VALUE, 0, VALUE.length, 0);
    }
  };
  write(mebibytes);
  const digest = () => {
    expect(keyspace.startDigestPass().step(1), 'nothing is left to hash').toBe(true);
    return { index: 7, digest: keyspace.digest() };
  };
  return { keyspace, write, digest, rebuilding: false, gate: { isLocked: false } };
}

/** Calls `between` in each event-loop iteration until the promise settles, and returns the number of calls. */
async function during(promise: Promise<unknown>, between: () => void): Promise<number> {
  const state = { isSettled: false };
  void promise.finally(() => (state.isSettled = true));
  let calls = 0;
  for (await nextIteration(); !state.isSettled; await nextIteration(), calls++) between();
  return calls;
}

test('the digest is computed in many steps, and includes the writes in between', async () => {
  const member = memberWith(20);
  const sliced = new SlicedDigest(member);
  const result = sliced.compute();
  expect(sliced.compute()).toBe(result);
  expect(await during(result, () => member.write(1))).toBeGreaterThan(10);
  expect(await result).toEqual({ index: 7, digest: member.keyspace.digest() });
});

test('the attempt gives up if each pass leaves too much to hash in one step', async () => {
  const member = memberWith(20);
  const sliced = new SlicedDigest(member);
  const result = sliced.compute();
  let expiresAtMs = 2e12;
  await during(result, () => {
    for (let i = 0; i < 20; i++) member.keyspace.setExpiry(Uint8Array.of(i), 0, 1, expiresAtMs++);
  });
  expect(await result).toBeNull();
  expect(await sliced.compute()).not.toBeNull();
});

test('the attempt ends when the member starts to load a snapshot', async () => {
  const member = memberWith(4);
  const result = new SlicedDigest(member).compute();
  member.rebuilding = true;
  expect(await result).toBeNull();
});
