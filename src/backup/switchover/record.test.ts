import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { FolderStore } from '#backup/store/folder.ts';
import type { Store } from '#backup/store/store.ts';
import { type Outcome, SwitchoverRecord } from './record.ts';

function createStore(): Store {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-switchover-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return new FolderStore(path);
}

async function namesIn(store: Store): Promise<string[]> {
  return (await Array.fromAsync(store.list(''))).map(({ name }) => name);
}

describe.each(['one location', 'separate locations'])('with %s', (layout) => {
  function createStores(): [Store, Store] {
    const first = createStore();
    return [first, layout === 'one location' ? first : createStore()];
  }

  function recordsIn([one, other]: Store[], token = 'east/1'): SwitchoverRecord[] {
    return [
      new SwitchoverRecord({ own: one, peer: other }, token),
      new SwitchoverRecord({ own: other, peer: one }, token),
    ];
  }

  const ORDERS: [Outcome, Outcome][] = [
    ['promoted', 'canceled'],
    ['canceled', 'promoted'],
  ];

  test('two clusters that claim at the same time never both win', async () => {
    const stores = createStores();
    for (let epoch = 1; epoch <= 10; epoch++) {
      const [west, east] = recordsIn(stores, `east/${epoch}`);
      const results = await Promise.all([west.claim('promoted'), east.claim('canceled')]);
      expect(layout === 'one location' ? [1] : [0, 1]).toContain(results.filter(Boolean).length);
    }
  });

  test.each(ORDERS)('"%s" wins if it is first, and can be repeated', async (first, second) => {
    const stores = createStores();
    const [winner, loser] = recordsIn(stores);
    expect(await winner.claim(first)).toBe(true);
    expect(await loser.claim(second)).toBe(false);
    expect(await winner.claim(first)).toBe(true);
    expect(await namesIn(stores[0])).toEqual(['_switchovers/east/1.decision']);
  });

  test.each(ORDERS)(
    'a split after "%s" is reported only if both clusters run',
    async (first, second) => {
      const stores = createStores();
      const [winner, loser] = recordsIn(stores);
      expect(await winner.findSplit(first)).toBe('');
      expect([await loser.findSplit(second), await loser.findSplit(second)]).toEqual(['', '']);
      for (const message of [await winner.findSplit(first), await loser.findSplit(second)]) {
        for (const { location } of stores)
          expect(message).toContain(`${location}/_switchovers/east/1.*`);
      }
      for (const store of stores) await store.remove(await namesIn(store));
      expect(await loser.findSplit(second)).toBe('');
    },
  );
});

test("a cluster that cannot read the other's location still blocks the other cluster", async () => {
  const [east, west] = [createStore(), createStore()];
  const unreachable = new FolderStore('/dev/null/unreachable');
  const blind = new SwitchoverRecord({ own: east, peer: unreachable }, 'east/1');
  await expect(blind.claim('canceled')).rejects.toThrow('unreachable');
  await expect(blind.findSplit('canceled')).rejects.toThrow('unreachable');
  const standby = new SwitchoverRecord({ own: west, peer: east }, 'east/1');
  expect(await standby.claim('promoted')).toBe(false);
  expect(await namesIn(west)).toEqual([]);
});
