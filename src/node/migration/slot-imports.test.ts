import { expect, test } from 'vitest';
import { Arrivals } from './slot-imports.ts';
import { testHost } from './testing/host.ts';

const NAME = { from: '0001', number: 1 } as const;
const IMPORT = { op: 'import', ...NAME, first: 10, last: 19, epoch: 4 } as const;

/** Creates a target whose proposals the test applies. `isSure` sets whether its leadership is confirmed. */
function setUp(isSure: boolean) {
  const { host, ...rest } = testHost(isSure);
  return { arrivals: new Arrivals(host), ...rest };
}

test.each([
  [true, [{ type: 'ended', ...NAME }]],
  [false, []],
])('`ended` is sent only if leadership is confirmed: %s', (isSure, said) => {
  const { arrivals, sent } = setUp(isSure);
  arrivals.heard({ type: 'verdict', ...NAME, released: true }, 0);
  expect(sent).toEqual(said);
});

test('an incomplete import is dropped if the source has forgotten it or stays silent', () => {
  const forgotten = setUp(true);
  forgotten.apply(IMPORT);
  forgotten.arrivals.heard({ type: 'over', ...NAME }, 0);
  expect(forgotten.proposed).toEqual([{ op: 'drop', ...NAME }]);

  const silent = setUp(true);
  silent.apply(IMPORT);
  silent.arrivals.run(0);
  silent.arrivals.run(29_000);
  expect(silent.proposed).toEqual([]);
  silent.arrivals.run(31_000);
  expect(silent.proposed).toEqual([{ op: 'drop', ...NAME }]);
});

test('a prepared import waits indefinitely for the decision of the source', () => {
  const { arrivals, apply, proposed } = setUp(true);
  apply(IMPORT);
  apply({ op: 'prepared', ...NAME, shardTimeMs: 5 });
  arrivals.heard({ type: 'over', ...NAME }, 0);
  arrivals.run(0);
  arrivals.run(3_600_000);
  expect(proposed).toEqual([]);
  arrivals.heard({ type: 'verdict', ...NAME, released: true }, 3_600_000);
  expect(proposed).toEqual([{ op: 'own', ...NAME }]);
});

test('pieces that are far ahead do not displace the next pieces from the reorder buffer', () => {
  const { host, apply } = testHost(true);
  let proposed = 0;
  const arrivals = new Arrivals({ ...host, proposePiece: () => ++proposed });
  apply(IMPORT);
  for (let piece = 1000; piece > 0; piece--) {
    arrivals.heard({ type: 'piece', ...NAME, piece, isWhole: true, bytes: new Uint8Array(1) }, 0);
  }
  expect(proposed).toBe(256);
});
