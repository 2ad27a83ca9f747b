import { expect, test } from 'vitest';
import { ByteWriter } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { Batches } from './batches.ts';
import { Lags } from './lags.ts';
import { LogTimes } from './log-times.ts';

const FOLLOWER = { role: 'follower', lastIndex: 9000 } as const;

test('a lag in entries is converted to time within 150 ms plus 15 percent', () => {
  const seed = 4711;
  const random = new Prng(seed);
  const times = new LogTimes();
  const writtenMs: number[] = [];
  let nowMs = 0;
  while (nowMs < 3_600_000) {
    nowMs += 10;
    if (random.chance(0.3)) writtenMs.push(nowMs);
    times.note(nowMs, writtenMs.length);
  }
  for (let i = 0; i < 2000; i++) {
    const index = writtenMs.length - Math.floor(writtenMs.length ** (random.below(1000) / 1000));
    const ageMs = nowMs - writtenMs[index];
    const estimatedMs = times.ageMs(nowMs, index);
    expect(Math.abs(estimatedMs - ageMs), `seed ${seed}, index ${index}`).toBeLessThan(
      150 + ageMs * 0.15,
    );
  }
  expect(times.ageMs(nowMs, writtenMs.length)).toBe(0);
  times.forget();
  expect(times.ageMs(nowMs, 0)).toBe(0);
});

test('a sample of batches is timed from close to commit', () => {
  let nowMs = 1000;
  const batches = new Batches(1024);
  const lags = new Lags(batches, { monotonicMs: () => nowMs, wallMs: () => 0 });
  const effects = new ByteWriter();
  let index = 0;
  const proposer = { term: 1, propose: () => ++index };
  const close = (): void => {
    effects.uint8(1);
    batches.close(proposer, effects, 0, nowMs);
    lags.poll();
  };
  for (let i = 0; i < 40; i++) {
    close();
    nowMs += 3;
    expect(lags.uncommittedSeconds).toBeCloseTo(0.003);
    batches.classify(index, 1);
    batches.advance(index);
    lags.poll();
    expect(lags.uncommittedSeconds).toBe(0);
  }
  const timed = lags.commits.counts.reduce((sum, count) => sum + count, 0);
  expect(timed).toBe(10);
  expect(lags.commits.sumSeconds).toBeCloseTo(0.03);
  // Batches that are uncommitted at a step-down are not measured.
  for (let i = 0; i < 4; i++) close();
  lags.tick(nowMs, FOLLOWER, false);
  batches.abandon();
  nowMs += 60_000;
  lags.poll();
  expect(lags.commits.sumSeconds).toBeCloseTo(0.03);
});

test('ticks add up the time during which clients are throttled', () => {
  const lags = new Lags(new Batches(1024), { monotonicMs: () => 0, wallMs: () => 0 });
  const leader = { role: 'leader', lastIndex: 5 } as const;
  lags.tick(100, leader, false);
  lags.tick(110, leader, true);
  lags.tick(120, leader, true);
  lags.tick(130, leader, false);
  expect(lags.throttledSeconds).toBeCloseTo(0.02);
});
