/** Tests two backup locations in one job: each store uses its own credentials and its own CA. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createPlain, type RequestListener } from 'node:http';
import { createServer as createSecure } from 'node:https';
import type { Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { issue, makeCa, writeTls } from '#node/net/testing/certificates.ts';
import { openStore } from './open.ts';
import type { S3Location } from './s3/connection.ts';
import { listen } from './testing/listen.ts';
import { locationAt, setAwsEnvironment } from './testing/s3-access.ts';

const root = mkdtempSync(join(tmpdir(), 'holdfast-open-'));
const running: Server[] = [];
/** The access key IDs that signed the requests. */
let asked: string[];

beforeEach(() => {
  asked = [];
});
afterEach(() => {
  for (const server of running.splice(0)) server.close();
});
afterAll(() => rmSync(root, { recursive: true }));

const noteKey: RequestListener = (request, response) => {
  const [, id = ''] = /Credential=([^/]*)\//.exec(request.headers.authorization ?? '') ?? [];
  asked.push(id);
  request.resume().on('end', () => response.writeHead(404).end());
};

function startServer(
  server: Server,
  scheme: 'http' | 'https',
): Promise<{ readonly endpoint: string }> {
  running.push(server);
  return listen(server, scheme);
}

async function codeAt(store: S3Location): Promise<string> {
  const opened = await openStore({ store, encryptionKeyFile: '' });
  try {
    for await (const piece of opened.read('a')) return `${piece.length} bytes`;
    return 'nothing';
  } catch (error) {
    return (error as { readonly code: string }).code;
  } finally {
    opened.close();
  }
}

test('a location with a variable prefix uses the credentials in the prefixed variables', async () => {
  const keys = (prefix: string, id: string) => ({
    [`${prefix}AWS_ACCESS_KEY_ID`]: id,
    [`${prefix}AWS_SECRET_ACCESS_KEY`]: 'secret',
  });
  setAwsEnvironment(keys('', 'mine'));
  Object.assign(process.env, keys('SOURCE_', 'theirs'));
  const server = await startServer(createPlain(noteKey), 'http');
  expect(await codeAt(locationAt(server, { variablePrefix: 'SOURCE_' }))).toBe('Missing');
  expect(new Set(asked)).toEqual(new Set(['theirs']));
  asked = [];
  expect(await codeAt(locationAt(server))).toBe('Missing');
  expect(new Set(asked)).toEqual(new Set(['mine']));
});

test('a location of an unknown kind is rejected', async () => {
  const store = { kind: 'tape' } as unknown as S3Location;
  await expect(codeAt(store)).rejects.toThrow('of the kind tape: use a newer image');
});

test("a location's CA is trusted in addition to the existing CAs", async () => {
  setAwsEnvironment({ AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b' });
  const start = async (name: string) => {
    const ca = await makeCa(name);
    const folder = writeTls(await issue(ca), mkdtempSync(join(root, 'tls-')));
    const [cert, key] = ['tls.crt', 'tls.key'].map((name) => readFileSync(join(folder, name)));
    const caFile = join(folder, 'store-ca.crt');
    writeFileSync(caFile, ca.pem);
    const server = await startServer(createSecure({ cert, key }, noteKey), 'https');
    return locationAt(server, { caFile });
  };
  const first = await start('here');
  const { caFile: _, ...unknown } = first;
  expect(await codeAt(unknown)).not.toBe('Missing');
  expect(await codeAt(first)).toBe('Missing');
  expect(await codeAt(await start('there'))).toBe('Missing');
  expect(await codeAt(first)).toBe('Missing');
  const lost = codeAt({ ...first, caFile: join(root, 'nowhere') });
  await expect(lost).rejects.toThrow('cannot use the CA in');
});
