/** Runs the contract of Store on folders and S3. `gcs` and `azure` run it on their emulators. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { afterAll, beforeAll, describe } from 'vitest';
import { issue, makeCa, writeTls } from '#node/net/testing/certificates.ts';
import { behaveAsStore } from './testing/contract.ts';
import { locationAt, setAwsEnvironment, TEST_KEYS } from './testing/s3-access.ts';
import { S3Server, VERSITY } from './testing/s3-server.ts';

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
  behaveAsStore(() => Promise.resolve({ kind: 'folder', path: join(root, 'sealed') }), {
    keyLine: KEY_LINE,
  });
});

describe.skipIf(VERSITY === undefined)('a bucket (needs versitygw on PATH)', () => {
  behaveAsStore(async () => locationAt(await startServer('http')));
});

describe.skipIf(VERSITY === undefined)(
  'a bucket over TLS, encrypted (needs versitygw on PATH)',
  () => {
    behaveAsStore(async () => locationAt(await startWithTls(), { prefix: '' }), {
      keyLine: KEY_LINE,
    });
  },
);
