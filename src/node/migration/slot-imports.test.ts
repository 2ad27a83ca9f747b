import { expect, test } from 'vitest';
import { decodePiece } from '#protocol/slots/entries.ts';
import { SlotImports } from './slot-imports.ts';
import { testHost } from './testing/host.ts';

const NAME = { from: '0001', number: 1 } as const;
const IMPORT = { op: 'import', ...NAME, first: 10, last: 19, epoch: 4 } as const;

/** Creates a target whose proposals the test applies. `isSure` sets whether its leadership is confirmed. */
function setUp(isSure: boolean) {
  const { host, ...rest } = testHost(isSure);
  return { slotImports: new SlotImports(host), ...rest };
}

test.each([
  [true, [{ type: 'ended', ...NAME }]],
  [false, []],
])('`ended` is sent only if leadership is confirmed: %s', (isSure, expected) => {
  const { slotImports, sent } = setUp(isSure);
  slotImports.receive({ type: 'decision', ...NAME, released: true }, 0);
  expect(sent).toEqual(expected);
});

test('an incomplete import is dropped if the source has forgotten it or stays silent', () => {
  const forgotten = setUp(true);
  forgotten.apply(IMPORT);
  forgotten.slotImports.receive({ type: 'over', ...NAME }, 0);
  expect(forgotten.proposed).toEqual([{ op: 'drop', ...NAME }]);

  const silent = setUp(true);
  silent.apply(IMPORT);
  silent.slotImports.run(0);
  silent.slotImports.run(29_000);
  expect(silent.proposed).toEqual([]);
  silent.slotImports.run(31_000);
  expect(silent.proposed).toEqual([{ op: 'drop', ...NAME }]);
});

test('a prepared import waits indefinitely for the decision of the source', () => {
  const { slotImports, apply, proposed } = setUp(true);
  apply(IMPORT);
  apply({ op: 'prepared', ...NAME, shardTimeMs: 5 });
  slotImports.receive({ type: 'over', ...NAME }, 0);
  slotImports.run(0);
  slotImports.run(3_600_000);
  expect(proposed).toEqual([]);
  slotImports.receive({ type: 'decision', ...NAME, released: true }, 3_600_000);
  expect(proposed).toEqual([{ op: 'own', ...NAME }]);
});

test('pieces that are far ahead do not displace the next pieces from the reorder buffer', () => {
  const { host, apply } = testHost(true);
  let proposed = 0;
  const slotImports = new SlotImports({ ...host, proposePiece: () => ++proposed });
  apply(IMPORT);
  for (let piece = 1000; piece > 0; piece--) {
    slotImports.receive(
      { type: 'piece', ...NAME, piece, endsEffect: true, bytes: new Uint8Array(1) },
      0,
    );
  }
  expect(proposed).toBe(256);
});

test('pieces that arrive early keep their bytes until they are proposed', () => {
  const { host, apply } = testHost(true);
  const proposed: number[] = [];
  const proposePiece = (payload: Uint8Array): number =>
    proposed.push(...decodePiece(payload).bytes);
  const slotImports = new SlotImports({ ...host, proposePiece });
  apply(IMPORT);
  for (const piece of [3, 2, 1, 2, 4]) {
    const bytes = Uint8Array.of(piece);
    slotImports.receive({ type: 'piece', ...NAME, piece, endsEffect: true, bytes }, 0);
  }
  expect(proposed).toEqual([1, 2, 3, 4]);
});
