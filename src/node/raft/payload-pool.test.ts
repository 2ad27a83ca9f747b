import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { PayloadPool } from './payload-pool.ts';

test('payloads are unchanged until they are freed, for random sequences of put and free', () => {
  const random = new Prng(SEED);
  for (let round = 0; round < 50; round++) {
    const pool = new PayloadPool(random.below(round % 2 === 0 ? 200 : 8000));
    const live: { put: Uint8Array; was: Uint8Array }[] = [];
    for (let step = 0; step < 300; step++) {
      const was = new Uint8Array(random.below(60)).map(() => random.below(256));
      const given = was.slice();
      live.push({ put: pool.put(given), was });
      given.fill(0);
      for (let count = random.below(3); count > 0 && live.length > 0; count--) {
        const oldest = live.shift();
        if (oldest !== undefined) pool.free(oldest.put);
      }
      for (const { put, was: expected } of live) expect(put, `seed ${SEED}`).toEqual(expected);
    }
  }
});

test('a single buffer is reused while the live payloads fit in it', () => {
  const pool = new PayloadPool(100);
  const [first, second] = [pool.put(new Uint8Array(30)), pool.put(new Uint8Array(30))];
  const { buffer } = first;
  pool.free(first);
  let older = second;
  for (let i = 0; i < 50; i++) {
    const newer = pool.put(new Uint8Array(20 + (i % 11)));
    expect(newer.buffer).toBe(buffer);
    pool.free(older);
    older = newer;
  }
});

test('few live payloads use only the front of the buffer, and many use all of it', () => {
  const capacity = 64_000;
  const pool = new PayloadPool(capacity);
  const payload = new Uint8Array(100);
  const live = Array.from({ length: 10 }, () => pool.put(payload));
  const [{ buffer }] = live;
  for (let i = 0; i < 2005; i++) {
    const put = pool.put(payload);
    expect(put.byteOffset).toBeLessThan(4000);
    live.push(put);
    for (const oldest of live.splice(0, 1)) pool.free(oldest);
  }
  while (live.length < 630) live.push(pool.put(payload));
  expect(live.filter((one) => one.buffer !== buffer)).toEqual([]);
});

test('the memory of a payload that did not fit in the pool is released when it is freed', () => {
  const pool = new PayloadPool(10);
  const large = pool.put(new Uint8Array(1 << 20));
  pool.free(large);
  expect(large.length).toBe(0);
});

test('freeing a payload of an earlier pool does not affect the other payloads of that pool', () => {
  const earlier = new PayloadPool(10);
  const [first, second] = [earlier.put(Uint8Array.of(1, 2)), earlier.put(Uint8Array.of(3, 4))];
  new PayloadPool(10).free(first);
  expect(second).toEqual(Uint8Array.of(3, 4));
});

test('a payload that does not fit gets its own buffer', () => {
  const pool = new PayloadPool(10);
  const kept = pool.put(new Uint8Array(6).fill(1));
  const large = pool.put(new Uint8Array(6).fill(2));
  expect(large.buffer).not.toBe(kept.buffer);
  pool.free(kept);
  pool.free(large);
  expect(pool.put(new Uint8Array(10)).buffer).toBe(kept.buffer);
});
