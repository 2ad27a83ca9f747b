import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { openStore } from '#backup/store/open.ts';
import { openContent } from './restore-source.ts';

test('expiry times cannot be shifted for an RDB file without a creation time', async () => {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-content-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  writeFileSync(join(path, 'dump.rdb'), new RdbFile().expiry(5_000_000).set('k', 'v').end());
  const store = await openStore({ store: { kind: 'folder', path }, encryptionKeyFile: '' });
  const wanted = { manifest: 'dump.rdb', nowMs: Date.now() };
  const { leftOut } = await openContent(store, { ...wanted, expiry: 'keep' });
  expect(leftOut).toEqual([]);
  await expect(openContent(store, { ...wanted, expiry: 'shift' })).rejects.toMatchObject({
    code: 'TimeUnknown',
    message: expect.stringMatching(/^dump\.rdb in .* has no creation time/),
  });
});
