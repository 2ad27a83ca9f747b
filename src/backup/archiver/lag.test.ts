import { expect, test } from 'vitest';
import type { Chain } from '#backup/timeline/chain.ts';
import { Lag } from './lag.ts';

function chainAt(index: number, timeMs: number): Chain {
  return { tail: { last: { index }, timeMs } } as Chain;
}

test.each([86_400_000, -86_400_000])('the lag is true if the shard time is off by %i ms', (ms) => {
  let nowMs = 0;
  const timeMs = Date.now() + ms;
  const lag = new Lag(0, () => nowMs);
  nowMs = 1000;
  lag.caughtUp(10);
  nowMs = 1200;
  lag.stored(chainAt(10, timeMs));
  expect(lag.valueMs).toBe(200);
  nowMs = 61_000;
  expect(lag.valueMs).toBe(60_000);
  lag.stored(chainAt(20, timeMs + 15_000));
  expect(lag.valueMs).toBe(45_000);
  lag.caughtUp(30);
  lag.stored(chainAt(30, timeMs + 15_000));
  expect(lag.valueMs).toBe(0);
});
