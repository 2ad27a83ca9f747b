import { expect, test } from 'vitest';
import { CommandStatistics } from '#node/session/statistics.ts';
import { RateSampler } from './rates.ts';

test('rates cover the last 1.5 seconds', () => {
  const statistics = new CommandStatistics(1);
  const sampler = new RateSampler();
  expect(sampler.rates.commands).toBe(0);
  for (let nowMs = 0; nowMs <= 5000; nowMs += 10) {
    sampler.sample(nowMs, statistics, nowMs === 1000 ? 500 : 100);
    statistics.processed += 20;
    statistics.inputBytes += 1024;
    statistics.turns++;
    statistics.turnMicroseconds += 30;
  }
  expect(sampler.rates).toEqual({
    commands: 2000,
    inputBytes: 102_400,
    outputBytes: 0,
    turns: 100,
    turnMicroseconds: 3000,
  });
  for (let nowMs = 5010; nowMs <= 6700; nowMs += 10) sampler.sample(nowMs, statistics, 100);
  expect(sampler.rates.commands).toBe(0);
  expect(sampler.peakBytes(300)).toBe(500);
  statistics.reset();
  sampler.reset();
  expect(sampler.rates.commands).toBe(0);
});
