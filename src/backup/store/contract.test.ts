/** Tests the behavior that every Store implementation must have. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { StoreLocation } from '#backup/catalog/task.ts';
import { issue, makeCa, writeTls } from '#node/net/testing/certificates.ts';
import { openStore } from './open.ts';
import type { Store } from './store.ts';
import { digestOf, noise, pieces, textOf } from './testing/content.ts';
import { locationAt, setAwsEnvironment, TEST_KEYS } from './testing/s3-access.ts';
import { S3Server, VERSITY } from './testing/s3-server.ts';

const MIB = 1 << 20;
const KEY_LINE = `day-1 ${'5a'.repeat(32)}`;
const root = mkdtempSync(join(tmpdir(), 'holdfast-stores-'));
const running: S3Server[] = [];

beforeAll(() => setAwsEnvironment(TEST_KEYS));
afterAll(async () => {
  for (const server of running) await server.kill();
  rmSync(root, { recursive: true, force: true });
});

async function startServer(folder: string, tlsFolder?: string): Promise<S3Server> {
  const tls = tlsFolder === undefined ? {} : { tlsFolder };
  const server = await S3Server.start({ folder: join(root, folder), buckets: ['backups'], ...tls });
  running.push(server);
  return server;
}

async function startWithTls(): Promise<S3Server> {
  const ca = await makeCa();
  setDefaultCACertificates([...getCACertificates(), ca.pem]);
  return await startServer('https', writeTls(await issue(ca), mkdtempSync(join(root, 'tls-'))));
}

describe('a folder', () => {
  behaveAsStore(() => Promise.resolve({ kind: 'folder', path: join(root, 'folder') }));
});

describe('a folder, encrypted', () => {
  behaveAsStore(() => Promise.resolve({ kind: 'folder', path: join(root, 'sealed') }), KEY_LINE);
});

describe.skipIf(VERSITY === undefined)('a bucket (needs versitygw on PATH)', () => {
  behaveAsStore(async () => locationAt(await startServer('http')));
});

describe.skipIf(VERSITY === undefined)(
  'a bucket over TLS, encrypted (needs versitygw on PATH)',
  () => {
    behaveAsStore(async () => locationAt(await startWithTls(), { prefix: '' }), KEY_LINE);
  },
);

function behaveAsStore(location: () => Promise<StoreLocation>, keyLine = ''): void {
  let store: Store;
  beforeAll(async () => {
    const encryptionKeyFile = keyLine === '' ? '' : join(root, 'keys');
    writeFileSync(join(root, 'keys'), keyLine);
    store = await openStore({ store: await location(), encryptionKeyFile });
    expect(store.keyId).toBe(keyLine.split(' ')[0]);
  });
  afterAll(() => store.close());

  async function names(prefix: string): Promise<string[]> {
    return (await Array.fromAsync(store.list(prefix))).map(({ name }) => name);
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

  test.each([1, 10 * MIB])(
    'of two concurrent writes of %i bytes to one name, one fails and the other is kept',
    async (sizeBytes) => {
      const name = `race/id/${sizeBytes}`;
      const write = (seed: number) => store.create(name, sizeBytes, noise(seed, sizeBytes));
      const outcomes = await Promise.allSettled([write(1), write(2)]);
      const winner = outcomes.findIndex(({ status }) => status === 'fulfilled');
      expect(outcomes[1 - winner]).toMatchObject({ reason: { code: 'Exists' } });
      await expect(write(3)).rejects.toMatchObject({ code: 'Exists' });
      expect(await digestOf(store.read(name))).toBe(await digestOf(noise(winner + 1, sizeBytes)));
    },
  );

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
