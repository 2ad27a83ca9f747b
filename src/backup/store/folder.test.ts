import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { FolderStore } from './folder.ts';

let root = '';
let store = new FolderStore('');

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-store-'));
  store = new FolderStore(join(root, 'backups'));
});
afterEach(() => rmSync(root, { recursive: true }));

// oxlint-disable-next-line require-await -- a source as stores take them
async function* pieces(...texts: string[]): AsyncIterable<Uint8Array> {
  for (const text of texts) yield Buffer.from(text);
}

async function textOf(content: AsyncIterable<Uint8Array>): Promise<string> {
  let text = '';
  for await (const piece of content) text += Buffer.from(piece).toString();
  return text;
}

async function names(prefix = ''): Promise<string[]> {
  return (await Array.fromAsync(store.list(prefix))).map(({ name }) => name);
}

test('an object can be written, read, listed and removed', async () => {
  expect(await names()).toEqual([]);
  await store.create('shop/b.json', 5, pieces('hel', 'lo'));
  await store.create('shop/b/1.snapshot', 0, pieces());
  await store.create('other/c.json', 1, pieces('x'));
  expect(await textOf(store.read('shop/b.json'))).toBe('hello');
  expect(await textOf(store.read('shop/b.json', 3))).toBe('lo');
  expect(await names()).toEqual(['other/c.json', 'shop/b.json', 'shop/b/1.snapshot']);
  expect(await names('shop/b/')).toEqual(['shop/b/1.snapshot']);
  await store.remove(['shop/b.json', 'shop/none']);
  expect(await names('shop')).toEqual(['shop/b/1.snapshot']);
  await expect(textOf(store.read('shop/b.json'))).rejects.toMatchObject({ code: 'Missing' });
});

test('other accounts can neither read an object nor enter its folders', async () => {
  await store.create('shop/b.json', 1, pieces('x'));
  const paths = ['backups', 'backups/shop', 'backups/shop/b.json'];
  expect(paths.map((path) => statSync(join(root, path)).mode & 0o007)).toEqual([0, 0, 0]);
});

test('a second write to the same name fails and keeps the first object', async () => {
  await store.create('a', 1, pieces('1'));
  await expect(store.create('a', 1, pieces('2'))).rejects.toMatchObject({ code: 'Exists' });
  expect(await textOf(store.read('a'))).toBe('1');
});

test('an incomplete write leaves no file', async () => {
  async function* broken(): AsyncIterable<Uint8Array> {
    yield* pieces('1');
    throw new Error('the source has ended');
  }
  await expect(store.create('a', 2, broken())).rejects.toThrow('the source has ended');
  await expect(store.create('a', 2, pieces('1'))).rejects.toThrow(
    'received 1 bytes for an object of 2 bytes',
  );
  expect(readdirSync(store.location)).toEqual([]);
});

test('the error for a read-only folder names the folder', async () => {
  if (process.getuid?.() === 0) return;
  chmodSync(root, 0o500);
  const why = store.create('a', 1, pieces('1'));
  await expect(why).rejects.toMatchObject({ code: 'Denied' });
  await expect(why).rejects.toThrow(store.location);
});

test('invalid names, including names outside the store, are rejected', async () => {
  for (const name of ['../a', '/etc/passwd', 'a//b', '.hidden', 'a/..', '']) {
    await expect(store.create(name, 1, pieces('1'))).rejects.toThrow('is not a valid object name');
  }
});
