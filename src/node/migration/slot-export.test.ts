import { expect, test } from 'vitest';
import { SlotExport } from './slot-export.ts';
import { testHost } from './testing/host.ts';

const NAME = { from: '0002', number: 1 } as const;

test('while either shard is digesting, reads continue and the two-second timeout does not start', () => {
  let isDigested = true;
  const { host, apply, proposed } = testHost(true, { step: () => isDigested });
  const slotExport = new SlotExport(host, { first: 0, last: 9, to: '0001', isScaleIn: false }, 0);
  slotExport.run(0);
  apply(proposed[0]);
  slotExport.run(0);
  slotExport.receive({ type: 'taken', ...NAME, formatLevel: 8, pieces: 0 }, 0);
  slotExport.run(0);
  for (let nowMs = 0; nowMs <= 6000; nowMs += 200) {
    isDigested = nowMs >= 3000;
    if (isDigested) slotExport.receive({ type: 'digesting', ...NAME, pieces: 0 }, nowMs);
    slotExport.run(nowMs);
    expect([slotExport.phase, slotExport.holdsAll]).toEqual(['settling', false]);
  }
  slotExport.run(7900);
  expect([slotExport.phase, slotExport.holdsAll]).toEqual(['settling', true]);
  slotExport.run(8100);
  expect(slotExport.failure).toBe('timed out waiting for shard 0001 to take over the slots');
});

test.for([32_000, 1 << 20])(
  'pieces fit entries of %i bytes and stay intact until they are committed',
  (maxEntryBytes) => {
    const { host, apply, proposed, sent } = testHost(true);
    const loadBytes = 270_000;
    let loads = 0;
    host.keys.copySlots = (_first, _last, out) => ({
      keys: 0,
      needsWritePause: true,
      forward: () => {},
      step: () => {
        out.raw(new Uint8Array(loadBytes).fill(++loads));
        return false;
      },
    });
    const slotExport = new SlotExport(
      { ...host, maxEntryBytes },
      { first: 0, last: 9, to: '0001', isScaleIn: false },
      0,
    );
    slotExport.run(0);
    apply(proposed[0]);
    slotExport.run(0);
    slotExport.receive({ type: 'taken', ...NAME, formatLevel: 8, pieces: 0 }, 0);
    for (let run = 0; run < 3; run++) slotExport.run(0);
    const pieces = sent.filter((frame) => frame.type === 'piece');
    expect(pieces).toHaveLength(3 * Math.ceil(loadBytes / maxEntryBytes));
    expect(pieces.filter(({ endsEffect }) => endsEffect).map(({ bytes }) => bytes[0])).toEqual([
      1, 2, 3,
    ]);
  },
);

test.each([
  [7, 'shard 0001 has not reached format level 8 yet', false],
  [8, '', true],
])(
  'slots migrate only to a target that has announced the baseline (level %i)',
  (formatLevel, failure, isSent) => {
    const { host, apply, proposed, sent } = testHost(true);
    const slotExport = new SlotExport(host, { first: 0, last: 9, to: '0001', isScaleIn: false }, 0);
    slotExport.run(0);
    apply(proposed[0]);
    slotExport.run(0);
    slotExport.receive({ type: 'taken', ...NAME, formatLevel, pieces: 0 }, 0);
    for (let nowMs = 0; nowMs <= 1000; nowMs += 200) {
      slotExport.run(nowMs);
      slotExport.receive({ type: 'digested', ...NAME, pieces: 0 }, nowMs);
    }
    expect(slotExport.failure).toBe(failure);
    expect(sent.some(({ type }) => type === 'prepare')).toBe(isSent);
  },
);
