import { expect, test } from 'vitest';
import { Departure } from './slot-export.ts';
import { testHost } from './testing/host.ts';

const NAME = { from: '0002', number: 1 } as const;

test('while either shard is digesting, reads continue and the two-second timeout does not start', () => {
  let isDigested = true;
  const { host, apply, proposed } = testHost(true, { step: () => isDigested });
  const departure = new Departure(host, { first: 0, last: 9, to: '0001' }, 0);
  departure.run(0);
  apply(proposed[0]);
  departure.run(0);
  departure.heard({ type: 'taken', ...NAME, pieces: 0 }, 0);
  departure.run(0);
  for (let nowMs = 0; nowMs <= 6000; nowMs += 200) {
    isDigested = nowMs >= 3000;
    if (isDigested) departure.heard({ type: 'digesting', ...NAME, pieces: 0 }, nowMs);
    departure.run(nowMs);
    expect([departure.phase, departure.holdsAll]).toEqual(['settling', false]);
  }
  departure.run(7900);
  expect([departure.phase, departure.holdsAll]).toEqual(['settling', true]);
  departure.run(8100);
  expect(departure.failure).toBe('timed out waiting for shard 0001 to take over the slots');
});
