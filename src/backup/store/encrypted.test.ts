/** Tests the encrypted store's format and tamper detection. `contract.test.ts` covers the common Store behavior. */
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readManifest } from '#backup/job/stored-backups.ts';
import { openStore } from './open.ts';
import { digestOf, noise, pieces, textOf } from './testing/content.ts';

const FRAME = 262_144;
const SEALED = FRAME + 16;
const HEADER = 128;
const OLD = `old ${'01'.repeat(32)}`;
const NEW = `new ${'02'.repeat(32)}`;

let root = '';
let path = '';

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-sealed-'));
  path = join(root, 'store', 'a');
});
afterEach(() => rmSync(root, { recursive: true }));

async function open(...lines: string[]) {
  const file = join(root, 'keys');
  writeFileSync(file, lines.join('\n'));
  const encryptionKeyFile = lines.length === 0 ? '' : file;
  return await openStore({
    store: { kind: 'folder', path: join(root, 'store') },
    encryptionKeyFile,
  });
}

test('a manifest that is read without a key is reported as encrypted, not as damaged', async () => {
  await (await open(OLD)).create('a', 10, noise(1, 10));
  await expect(readManifest(await open(), 'a')).rejects.toThrow(/is encrypted: .*--key-file/);
});

test.each([0, 1, FRAME - 1, FRAME, FRAME + 1, 3 * FRAME])(
  'an object of %i bytes has the documented size and can be read from any offset',
  async (sizeBytes) => {
    const store = await open(OLD);
    await store.create('a', sizeBytes, noise(1, sizeBytes));
    const frames = Math.max(1, Math.ceil(sizeBytes / FRAME));
    expect(readFileSync(path).length).toBe(HEADER + sizeBytes + 16 * frames);
    expect(await Array.fromAsync(store.list(''))).toMatchObject([{ name: 'a', sizeBytes }]);
    const around = [0, 1, FRAME - 1, FRAME, FRAME + 1, 2 * FRAME, sizeBytes];
    for (const from of around.filter((byte) => byte <= sizeBytes)) {
      const expected = await digestOf(noise(1, sizeBytes), from);
      expect(await digestOf(store.read('a', from)), `from ${from}`).toBe(expected);
    }
  },
);

test('no plaintext is stored, and equal content yields different ciphertext', async () => {
  const store = await open(OLD);
  await store.create('a', 20, pieces('a secret, a secret !'));
  await store.create('b', 20, pieces('a secret, a secret !'));
  const [a, b] = ['a', 'b'].map((name) => readFileSync(join(root, 'store', name)));
  expect(a.includes('secret')).toBe(false);
  expect(a.subarray(HEADER).equals(b.subarray(HEADER))).toBe(false);
});

/** Splits a stored object into its header and frames. */
function partsOf(object: Buffer): Buffer[] {
  const parts = [object.subarray(0, HEADER)];
  for (let at = HEADER; at < object.length; at += SEALED)
    parts.push(object.subarray(at, at + SEALED));
  return parts;
}

const DAMAGE: readonly (readonly [string, (parts: Buffer[], other: Buffer[]) => Buffer[]])[] = [
  ['cut within a frame', (parts) => [...parts.slice(0, 3), parts[3].subarray(0, 99)]],
  ['cut at the end of a frame', (parts) => parts.slice(0, 3)],
  ['cut after the header', (parts) => parts.slice(0, 1)],
  ['without a frame in the middle', ([head, one, , three]) => [head, one, three]],
  ['with two frames swapped', ([head, one, two, end]) => [head, two, one, end]],
  ['with a frame of another object', ([head, one, , end], other) => [head, one, other[2], end]],
  ['with the end of another object', ([head, one, two], other) => [head, one, two, other[3]]],
  ['with something appended', (parts) => [...parts, Buffer.from('x')]],
  ['with its last frame twice', (parts) => [...parts, parts[3]]],
  ['with another salt', (parts, [head]) => [head, ...parts.slice(1)]],
];

test.each(DAMAGE)('an object %s is refused', async (_, damage) => {
  const store = await open(OLD);
  const sizeBytes = 3 * FRAME;
  await store.create('a', sizeBytes, noise(1, sizeBytes));
  await store.create('b', sizeBytes, noise(1, sizeBytes));
  const [a, b] = ['a', 'b'].map((name) => partsOf(readFileSync(join(root, 'store', name))));
  writeFileSync(path, Buffer.concat(damage(a, b)));
  await expect(digestOf(store.read('a'))).rejects.toMatchObject({ code: 'Damaged' });
});

test('a flipped bit is detected at any position, and no byte of its frame is returned', async () => {
  const store = await open(OLD);
  await store.create('a', FRAME + 10, noise(1, FRAME + 10));
  const object = readFileSync(path);
  for (const at of [0, 8, 9, 20, 50, 111, 112, HEADER, HEADER + SEALED - 1, HEADER + SEALED + 3]) {
    const changed = Buffer.from(object);
    changed[at] ^= 1;
    writeFileSync(path, changed);
    let bytes = 0;
    const reading = async (): Promise<void> => {
      for await (const piece of store.read('a')) bytes += piece.length;
    };
    await expect(reading(), `byte ${at}`).rejects.toMatchObject({ name: 'StoreError' });
    expect(bytes).toBe(at < HEADER + SEALED ? 0 : FRAME);
  }
});

test('an object that was renamed is refused', async () => {
  const store = await open(OLD);
  await store.create('b', 1, pieces('1'));
  renameSync(join(root, 'store', 'b'), path);
  await expect(textOf(store.read('a'))).rejects.toThrow('the object was renamed');
});

test('the first key encrypts, and every key in the file can decrypt', async () => {
  await (await open(OLD)).create('a', 3, pieces('old'));
  const both = await open(NEW, OLD);
  await both.create('b', 3, pieces('new'));
  expect(await textOf(both.read('a'))).toBe('old');
  await expect(textOf((await open(OLD)).read('b'))).rejects.toThrow('its key new is not in');
  const other = await open(`old ${'03'.repeat(32)}`);
  await expect(textOf(other.read('a'))).rejects.toThrow('the key old in');
});

test('an unencrypted object is refused if a key file is configured', async () => {
  await (await open()).create('a', 200, noise(1, 200));
  const why = textOf((await open(OLD)).read('a'));
  await expect(why).rejects.toMatchObject({ code: 'Denied' });
  await expect(why).rejects.toThrow('To read an unencrypted backup, omit the key file');
});

test('an invalid key file is reported by name and line, without its content', async () => {
  await expect(open('old 0123')).rejects.toThrow(/keys: line 1 must be a key id/);
  const missing = openStore({
    store: { kind: 'folder', path: root },
    encryptionKeyFile: join(root, 'none'),
  });
  await expect(missing).rejects.toThrow(`cannot read the key file: ENOENT`);
});
