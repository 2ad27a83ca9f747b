import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Store } from '#backup/store/store.ts';
import { openRecordStore, SwitchoverRecord } from './record.ts';

function createStore(): Promise<Store> {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-switchover-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return openRecordStore({ store: { kind: 'folder', path }, encryptionKeyFile: '' });
}

test('two clusters that decide at the same time get the same outcome', async () => {
  const store = await createStore();
  for (let epoch = 1; epoch <= 10; epoch++) {
    const record = new SwitchoverRecord(store, `east/${epoch}`);
    expect(await record.read()).toBeNull();
    const [first, second] = await Promise.all([
      record.decide('promoted'),
      record.decide('canceled'),
    ]);
    expect([second, await record.read()]).toEqual([first, first]);
  }
});

test.each([
  ['promoted', 'canceled'],
  ['canceled', 'promoted'],
] as const)('a split after "%s" is reported only if both clusters run', async (winner, loser) => {
  const store = await createStore();
  const record = new SwitchoverRecord(store, 'east/1');
  expect(await record.findSplit(winner)).toBe('');
  expect([await record.findSplit(loser), await record.findSplit(loser)]).toEqual(['', '']);
  expect(await record.findSplit(winner)).toContain('the other cluster was promoted against');
  expect(await record.findSplit(loser)).toContain('this cluster was promoted against');
  await store.remove((await Array.fromAsync(store.list('_switchovers/'))).map(({ name }) => name));
  expect(await record.findSplit(loser)).toBe('');
});
