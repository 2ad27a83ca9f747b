/**
 * Tests Google Cloud Storage against fake-gcs-server, behind a proxy that records and refuses requests. The token
 * endpoint for workload identity federation is a mock on loopback.
 */
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { openStore } from '#backup/store/open.ts';
import type { Store } from '#backup/store/store.ts';
import { digestOf, noise, pieces, textOf } from '#backup/store/testing/content.ts';
import { behaveAsStore } from '#backup/store/testing/contract.ts';
import {
  type Emulator,
  HAS_FAKE_GCS,
  setCloudEnvironment,
  startFakeGcs,
} from '#backup/store/testing/emulators.ts';
import { FlakyProxy } from '#backup/store/testing/flaky-proxy.ts';
import { listen } from '#backup/store/testing/listen.ts';
import {
  type Refusal,
  type RefusingProxy,
  startProxy,
} from '#backup/store/testing/refusing-proxy.ts';
import { freePort } from '#base/testing/free-port.ts';
import type { GcsLocation } from './credentials.ts';

const MIB = 1 << 20;
const root = mkdtempSync(join(tmpdir(), 'holdfast-gcs-'));

function json(status: number, value: object): Refusal {
  return { status, body: JSON.stringify(value), headers: { 'content-type': 'application/json' } };
}

afterAll(() => rmSync(root, { recursive: true, force: true }));

describe.skipIf(!HAS_FAKE_GCS)('Google Cloud Storage (needs `sh bin/setup --emulators`)', () => {
  let emulator: Emulator;
  let proxy: RefusingProxy;
  let line: FlakyProxy;

  const locationOf = (changes: Partial<GcsLocation>): GcsLocation => {
    return {
      kind: 'gcs',
      bucket: 'backups',
      prefix: 'other',
      serviceUrl: line.endpoint,
      ...changes,
    };
  };
  const open = (changes: Partial<GcsLocation> = {}): Promise<Store> =>
    openStore({ store: locationOf(changes), encryptionKeyFile: '' });
  const authorizations = (): Set<string | undefined> =>
    new Set(proxy.requests.map(({ headers }) => headers.authorization));

  beforeAll(async () => {
    setCloudEnvironment({});
    const port = await freePort();
    proxy = await startProxy(port);
    line = await FlakyProxy.to(Number(new URL(proxy.endpoint).port));
    emulator = await startFakeGcs(line.endpoint, port);
  }, 120_000);
  beforeEach(() => {
    setCloudEnvironment({});
    proxy.rule = () => undefined;
    proxy.requests.length = 0;
  });
  afterAll(async () => {
    line.close();
    proxy.close();
    await emulator.kill();
  });

  describe('without credentials', () => {
    behaveAsStore(() => Promise.resolve(locationOf({ prefix: 'team/prod' })));
  });

  test('a download resumes after a broken connection', async () => {
    const store = await open();
    await store.create('cut', 17 * MIB, noise(1, 17 * MIB));
    let gets = 0;
    // The test cuts when the second range is requested, because the connections are shared with earlier tests.
    proxy.rule = () => {
      if (++gets === 2) line.cuts.push({ direction: 'answer', afterBytes: MIB });
    };
    expect(await digestOf(store.read('cut'))).toBe(await digestOf(noise(1, 17 * MIB)));
    expect(line.cutCount).toBe(1);
  });

  test('after a failed chunk, an upload continues at the offset that the store reports', async () => {
    const ranges: string[] = [];
    // The emulator has no status request, so the proxy responds to it.
    proxy.rule = ({ method, headers }) => {
      if (method !== 'PUT') return undefined;
      ranges.push(headers['content-range'] ?? '');
      if (ranges.length === 2) return json(503, { error: { message: 'busy' } });
      const stored = { range: `bytes=0-${8 * MIB - 1}` };
      return ranges.length === 3 ? { status: 308, body: '', headers: stored } : undefined;
    };
    const store = await open();
    await store.create('resumed', 9 * MIB, noise(1, 9 * MIB));
    const last = `bytes ${8 * MIB}-${9 * MIB - 1}/${9 * MIB}`;
    expect(ranges).toEqual([`bytes 0-${8 * MIB - 1}/*`, last, 'bytes */*', last]);
    expect(proxy.requests.at(-1)?.headers['x-goog-hash']).toMatch(/^md5=.{22}==$/);
    expect(await digestOf(store.read('resumed'))).toBe(await digestOf(noise(1, 9 * MIB)));
  });

  test('a listing follows page tokens, and fails if one repeats', async () => {
    let lastToken = '';
    proxy.rule = ({ url = '' }) => {
      const [name, nextPageToken] = url.includes('pageToken=') ? ['b', lastToken] : ['a', 'two'];
      return json(200, { items: [{ name: `other/${name}`, size: '1' }], nextPageToken });
    };
    const store = await open();
    expect(await Array.fromAsync(store.list(''))).toMatchObject([{ name: 'a' }, { name: 'b' }]);
    lastToken = 'two';
    await expect(Array.fromAsync(store.list(''))).rejects.toThrow('repeated continuation token');
  });

  test.each([
    [403, 'the caller has no access', 'Denied', 'roles/storage.objectUser'],
    [404, 'The specified bucket does not exist.', 'NoPlace', 'there is no bucket backups'],
    [503, 'try again', 'Unreachable', 'HTTP 503'],
  ])("the error for status %i has the store's text", async (status, own, code, advice) => {
    proxy.rule = () => json(status, { error: { code: status, message: own } });
    const store = await open();
    for (const use of [
      () => store.create('a', 1, pieces('1')),
      () => textOf(store.read('a')),
      () => Array.fromAsync(store.list('')),
      () => store.remove(['a']),
    ]) {
      const message: unknown = expect.stringMatching(`${advice}.*${own}`);
      await expect(use()).rejects.toMatchObject({ code, message });
    }
  });

  test('a service account key in a prefixed variable signs the requests', async () => {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    const key = {
      type: 'service_account',
      client_email: 'backups@holdfast.test',
      private_key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
      // Outside Google's default universe, the library signs tokens itself and calls no token endpoint.
      universe_domain: 'holdfast.test',
    };
    setCloudEnvironment({ TARGET_GOOGLE_CREDENTIALS: JSON.stringify(key) });
    await (await open({ variablePrefix: 'TARGET_' })).create('signed', 1, pieces('1'));
    expect(proxy.requests).not.toEqual([]);
    for (const header of authorizations()) {
      const claims: unknown = JSON.parse(
        Buffer.from(header?.split('.')[1] ?? '', 'base64url').toString(),
      );
      expect(claims).toMatchObject({ iss: key.client_email });
    }
  });

  test.each(['', '{"private_key": secret}', '{"type": "service_account"}', '{}', 'null'])(
    'the credentials %j are rejected without being quoted',
    async (GOOGLE_CREDENTIALS) => {
      setCloudEnvironment({ GOOGLE_CREDENTIALS });
      await expect(open()).rejects.toThrow(
        /^[^{"]*must contain the JSON of a service account key[^{"]*$/,
      );
    },
  );

  test("workload identity federation exchanges the pod's token for an access token", async () => {
    const issuer = createServer((request, response) => {
      void text(request).then((body) => {
        const answer =
          new URLSearchParams(body).get('subject_token') === 'token-of-the-pod'
            ? json(200, { access_token: 'granted', token_type: 'Bearer', expires_in: 3600 })
            : json(400, { error: 'invalid_grant', error_description: 'unknown subject' });
        return response.writeHead(answer.status, answer.headers).end(answer.body);
      });
    });
    onTestFinished(() => issuer.close().closeAllConnections());
    const file = join(root, 'token');
    const account = {
      type: 'external_account',
      audience: 'the-pool',
      subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
      token_url: `${(await listen(issuer)).endpoint}/token`,
      credential_source: { file },
    };
    setCloudEnvironment({ GOOGLE_CREDENTIALS: JSON.stringify(account) });

    writeFileSync(file, 'token-of-the-pod');
    const store = await open();
    await store.create('identity', 1, pieces('1'));
    expect(await textOf(store.read('identity'))).toBe('1');
    expect(authorizations()).toEqual(new Set(['Bearer granted']));

    writeFileSync(file, 'another-token');
    await expect(textOf((await open()).read('identity'))).rejects.toMatchObject({
      code: 'Denied',
      message: expect.stringMatching(/cannot get an access token.*unknown subject/),
    });
  });
});
