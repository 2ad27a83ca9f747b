/** Tests the microsecond clock on a thread that the scheduler preempts. */
import { expect, test } from 'vitest';
import { MicrosecondClock } from './microsecond-clock.ts';
import { Prng } from './prng.ts';
import { SEED } from './testing/seeds.ts';

test(`readings are current and distinct although the thread is preempted (seed ${SEED})`, () => {
  const random = new Prng(SEED);
  const bootMicros = 1_800_000_000_000_000 + random.below(1000);
  let nowMicros = bootMicros;
  const advance = () => (nowMicros += random.below(200) === 0 ? random.below(5000) : 0);
  const clock = new MicrosecondClock({
    monotonicMs: () => (advance() - bootMicros + 0.5) / 1000,
    wallMs: () => Math.floor(advance() / 1000),
  });
  let previous = 0;
  for (let round = 0; round < 20_000; round++) {
    nowMicros += 1 + random.below(30);
    const startOfMs = nowMicros - (nowMicros % 1000);
    const reading = clock.wallMicros();
    expect(reading).toBeGreaterThan(previous);
    expect(reading).toBeGreaterThanOrEqual(startOfMs);
    expect(Math.floor(reading / 1000)).toBeLessThanOrEqual(nowMicros / 1000);
    previous = reading;
  }
});
