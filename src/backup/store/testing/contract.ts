/** Defines the tests of the behavior that every Store implementation must have. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { StoreLocation } from '#protocol/backup/task.ts';
import { openStore } from '../open.ts';
import type { Store, StoreError } from '../store.ts';
import { digestOf, noise, pieces, textOf } from './content.ts';

const MIB = 1 << 20;

export interface ContractOptions {
  /** The content of a key file; '' for no encryption. */
  readonly keyLine?: string;
  /** False if the store has no conditional writes, so that two concurrent writers may both succeed. */
  readonly isExclusive?: boolean;
}

export function behaveAsStore(
  location: () => Promise<StoreLocation>,
  { keyLine = '', isExclusive = true }: ContractOptions = {},
): void {
  let store: Store;
  beforeAll(async () => {
    const root = mkdtempSync(join(tmpdir(), 'holdfast-keys-'));
    const encryptionKeyFile = keyLine === '' ? '' : join(root, 'keys');
    writeFileSync(join(root, 'keys'), keyLine);
    store = await openStore({ store: await location(), encryptionKeyFile });
    rmSync(root, { recursive: true });
    expect(store.keyId).toBe(keyLine.split(' ')[0]);
  });
  afterAll(() => store.close());

  async function names(prefix: string): Promise<string[]> {
    const listed = await Array.fromAsync(store.list(prefix));
    const scanned = await Array.fromAsync(store.scan(prefix));
    expect(scanned.sort((a, b) => (a.name < b.name ? -1 : 1))).toEqual(listed);
    return listed.map(({ name }) => name);
  }

  test('an object can be written, read, listed and removed', async () => {
    expect(await names('')).toEqual([]);
    await store.create('shop/b.json', 5, pieces('hel', 'lo'));
    await store.create('shop/b/1.snapshot', 0, pieces());
    await store.create('shop-2/c.json', 1, pieces('x'));
    expect(await textOf(store.read('shop/b.json'))).toBe('hello');
    expect(await textOf(store.read('shop/b.json', 3))).toBe('lo');
    expect(await textOf(store.read('shop/b.json', 5))).toBe('');
    expect(await textOf(store.read('shop/b/1.snapshot'))).toBe('');
    expect(await names('')).toEqual(['shop-2/c.json', 'shop/b.json', 'shop/b/1.snapshot']);
    const [listed] = await Array.fromAsync(store.list('shop/b.'));
    expect(listed).toMatchObject({ name: 'shop/b.json', sizeBytes: 5 });
    expect(Math.abs(listed.modifiedMs - Date.now())).toBeLessThan(60_000);
    await store.remove(['shop/b.json', 'shop/none']);
    expect(await names('shop/')).toEqual(['shop/b/1.snapshot']);
    await expect(textOf(store.read('shop/b.json'))).rejects.toMatchObject({ code: 'Missing' });
  });

  test('a large object is read back unchanged from any offset', async () => {
    const sizeBytes = 33 * MIB + 7;
    await store.create('large/id/one', sizeBytes, noise(1, sizeBytes));
    for (const from of [0, 8 * MIB + 1, sizeBytes - 1]) {
      const expected = await digestOf(noise(1, sizeBytes), from);
      expect(await digestOf(store.read('large/id/one', from)), `from ${from}`).toBe(expected);
    }
    // A reader may stop at any time.
    for await (const piece of store.read('large/id/one')) {
      expect(piece.length).toBeGreaterThan(0);
      break;
    }
  });

  test.each([1, 16 * MIB, 17 * MIB + 7])(
    'an object of %i bytes can be written with an estimated size',
    async (sizeBytes) => {
      const name = `estimated/id/${sizeBytes}`;
      await store.create(name, { estimatedBytes: 10 * MIB }, noise(1, sizeBytes));
      expect(await digestOf(store.read(name))).toBe(await digestOf(noise(1, sizeBytes)));
      await store.remove([name]);
    },
  );

  test.each([1, 10 * MIB])(
    `of two concurrent writes of %i bytes to one name, ${isExclusive ? 'exactly' : 'at least'} one succeeds and is kept`,
    async (sizeBytes) => {
      const name = `race/id/${sizeBytes}`;
      const write = (seed: number): Promise<string> =>
        store.create(name, sizeBytes, noise(seed, sizeBytes)).then(
          () => digestOf(noise(seed, sizeBytes)),
          ({ code }: StoreError) => code,
        );
      const outcomes = await Promise.all([write(1), write(2)]);
      const digests = outcomes.filter((outcome) => outcome !== 'Exists');
      expect(digests.length).toBeLessThanOrEqual(isExclusive ? 1 : 2);
      for (const digest of digests) expect(digest).toMatch(/^[0-9a-f]{64}$/);
      expect(await write(3)).toBe('Exists');
      expect(digests).toContain(await digestOf(store.read(name)));
    },
  );

  test('content that fails after its last byte leaves no object', async () => {
    for (const sizeBytes of [8 * MIB, 16 * MIB]) {
      async function* broken(): AsyncIterable<Uint8Array> {
        yield* noise(1, sizeBytes);
        throw new Error('the checksum is wrong');
      }
      await expect(store.create('end/id/a', sizeBytes, broken())).rejects.toThrow('is wrong');
    }
    expect(await names('end/')).toEqual([]);
  });

  test.each([2, 10 * MIB])(
    'a failed or wrongly sized write of %i bytes leaves no object',
    async (sizeBytes) => {
      async function* broken(): AsyncIterable<Uint8Array> {
        yield* noise(1, sizeBytes - 1);
        throw new Error('the source has ended');
      }
      const name = `part/id/${sizeBytes}`;
      await expect(store.create(name, sizeBytes, broken())).rejects.toThrow('the source has ended');
      for (const came of [sizeBytes - 1, sizeBytes + 1]) {
        const why = store.create(name, sizeBytes, noise(1, came));
        await expect(why).rejects.toThrow(`bytes for an object of ${sizeBytes} bytes`);
      }
      expect(await names('part/')).toEqual([]);
      await store.create(name, sizeBytes, noise(1, sizeBytes));
      expect(await names('part/')).toEqual([name]);
      await store.remove([name]);
    },
  );

  test('invalid names, including names outside the store, are rejected', async () => {
    for (const name of ['../a', '/etc/passwd', 'a//b', '.hidden', 'a/..', '']) {
      await expect(store.create(name, 1, pieces('1'))).rejects.toThrow(
        'is not a valid object name',
      );
      await expect(textOf(store.read(name))).rejects.toThrow('is not a valid object name');
    }
  });
}
