/** Tests Azure Blob Storage against Azurite. The token endpoint for workload identity is a mock on loopback. */
import {
  ContainerClient,
  ContainerSASPermissions,
  generateBlobSASQueryParameters,
  StorageSharedKeyCredential,
} from '@azure/storage-blob';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { openStore } from '#backup/store/open.ts';
import type { Store } from '#backup/store/store.ts';
import { digestOf, noise, pieces, textOf } from '#backup/store/testing/content.ts';
import { behaveAsStore } from '#backup/store/testing/contract.ts';
import {
  AZURE_ACCOUNT,
  type Emulator,
  HAS_AZURITE,
  setCloudEnvironment,
  startAzurite,
} from '#backup/store/testing/emulators.ts';
import { FlakyProxy } from '#backup/store/testing/flaky-proxy.ts';
import { listen } from '#backup/store/testing/listen.ts';
import { issue, makeCa, writeTls } from '#node/net/testing/certificates.ts';
import type { AzureLocation } from './credentials.ts';

const MIB = 1 << 20;
const { name: account, key } = AZURE_ACCOUNT;
const TENANT = '11111111-1111-1111-1111-111111111111';
const root = mkdtempSync(join(tmpdir(), 'holdfast-azure-'));

afterAll(() => rmSync(root, { recursive: true, force: true }));

describe.skipIf(!HAS_AZURITE)('Azure Blob Storage (needs `sh bin/setup --emulators`)', () => {
  const credential = new StorageSharedKeyCredential(account, key);
  const urlAt = (port: number): string => `https://127.0.0.1:${port}/${account}`;
  let azurite: Emulator;
  let tlsFolder: string;
  let container: ContainerClient;

  const locationOf = (changes: Partial<AzureLocation>): AzureLocation => {
    const serviceUrl = urlAt(azurite.port);
    return { kind: 'azure', account, bucket: 'backups', prefix: 'other', serviceUrl, ...changes };
  };
  const open = (changes: Partial<AzureLocation> = {}): Promise<Store> =>
    openStore({ store: locationOf(changes), encryptionKeyFile: '' });

  beforeAll(async () => {
    setCloudEnvironment({ AZURE_STORAGE_KEY: key });
    const ca = await makeCa();
    setDefaultCACertificates([...getCACertificates(), ca.pem]);
    tlsFolder = writeTls(await issue(ca), mkdtempSync(join(root, 'tls-')));
    azurite = await startAzurite(root, tlsFolder);
    container = new ContainerClient(`${urlAt(azurite.port)}/backups`, credential);
    await container.create();
  }, 120_000);
  beforeEach(() => setCloudEnvironment({ AZURE_STORAGE_KEY: key }));
  afterAll(() => azurite.kill());

  describe('with the account key', () => {
    behaveAsStore(() => Promise.resolve(locationOf({ prefix: 'team/prod' })));
  });

  test('uploads and downloads survive broken connections', async () => {
    const line = await FlakyProxy.to(azurite.port);
    onTestFinished(() => line.close());
    const store = await open({ serviceUrl: urlAt(Number(new URL(line.endpoint).port)) });
    await store.create('cut/id/first', 1, pieces('1'));
    line.cuts.push({ direction: 'answer', afterBytes: 0 });
    await store.create('cut/id/lost', 1, pieces('2'));
    line.cuts.push({ direction: 'request', afterBytes: MIB });
    await store.create('cut/id/a', 17 * MIB, noise(1, 17 * MIB));
    line.cuts.push({ direction: 'answer', afterBytes: MIB });
    expect(await digestOf(store.read('cut/id/a'))).toBe(await digestOf(noise(1, 17 * MIB)));
    expect(line.cutCount).toBe(3);
  });

  test('content that differs from the stored checksum is reported as Damaged', async () => {
    const store = await open();
    await store.create('changed', 1, pieces('1'));
    await container
      .getBlobClient('other/changed')
      .setHTTPHeaders({ blobContentMD5: Buffer.alloc(16) });
    await expect(textOf(store.read('changed'))).rejects.toMatchObject({ code: 'Damaged' });
  });

  test('a SAS token in a prefixed variable is used, and is limited to its permissions', async () => {
    const withToken = (permissions: string): Promise<Store> => {
      const expiresOn = new Date(Date.now() + 3600_000);
      const values = {
        containerName: 'backups',
        permissions: ContainerSASPermissions.parse(permissions),
        expiresOn,
      };
      const token = generateBlobSASQueryParameters(values, credential).toString();
      setCloudEnvironment({
        AZURE_STORAGE_KEY: key,
        SOURCE_AZURE_STORAGE_SAS_TOKEN: `?${token}\n`,
      });
      return open({ variablePrefix: 'SOURCE_' });
    };
    await (await withToken('rwdl')).create('signed', 1, pieces('1'));
    const reader = await withToken('rl');
    expect(await textOf(reader.read('signed'))).toBe('1');
    await expect(reader.remove(['signed'])).rejects.toMatchObject({ code: 'Denied' });
  });

  test.each([
    [
      'container',
      { bucket: 'absent' },
      key,
      'NoPlace',
      /there is no container absent .*ContainerNotFound/,
    ],
    ['key', {}, btoa('wrong'), 'Denied', /Check the account and its key.*HTTP 40[03]/],
  ])('the error for a wrong %s names the cause', async (_, change, given, code, message) => {
    setCloudEnvironment({ AZURE_STORAGE_KEY: given });
    const store = await open(change);
    for (const use of [
      () => store.create('a', 1, pieces('1')),
      () => textOf(store.read('a')),
      () => Array.fromAsync(store.list('')),
      () => store.remove(['a']),
    ]) {
      await expect(use()).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
    }
  });

  test('without credentials, the error names the variables to set', async () => {
    setCloudEnvironment({});
    await expect(open()).rejects.toThrow('Set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN');
  });

  test("a workload identity exchanges the pod's token for an access token", async () => {
    const forms: URLSearchParams[] = [];
    const [cert, tlsKey] = ['tls.crt', 'tls.key'].map((name) =>
      readFileSync(join(tlsFolder, name)),
    );
    const issuer = createServer({ cert, key: tlsKey }, (request, response) => {
      void text(request).then((body) => {
        const form = new URLSearchParams(body);
        if (request.method === 'POST') forms.push(form);
        const [status, answer] =
          request.method === 'POST' ? tokenFor(form) : [200, discoveryAt(endpoint)];
        return response
          .writeHead(status, { 'content-type': 'application/json' })
          .end(JSON.stringify(answer));
      });
    });
    onTestFinished(() => issuer.close().closeAllConnections());
    const { endpoint } = await listen(issuer, 'https');
    const AZURE_FEDERATED_TOKEN_FILE = join(root, 'token');
    writeFileSync(AZURE_FEDERATED_TOKEN_FILE, 'token-of-the-pod');
    const pod = {
      AZURE_AUTHORITY_HOST: endpoint,
      AZURE_TENANT_ID: TENANT,
      AZURE_FEDERATED_TOKEN_FILE,
    };

    setCloudEnvironment({ ...pod, AZURE_CLIENT_ID: 'backups' });
    const store = await open();
    await store.create('identity', 1, pieces('1'));
    expect(await textOf(store.read('identity'))).toBe('1');
    expect(forms.map((form) => form.get('client_assertion'))).toEqual(['token-of-the-pod']);

    setCloudEnvironment({ ...pod, AZURE_CLIENT_ID: 'unknown' });
    await expect(textOf((await open()).read('identity'))).rejects.toMatchObject({
      code: 'Denied',
      message: expect.stringMatching(/cannot get an access token.*no federated credential/),
    });
  });
});

function discoveryAt(endpoint: string): object {
  const base = `${endpoint}/${TENANT}`;
  return {
    issuer: `${base}/v2.0`,
    authorization_endpoint: `${base}/authorize`,
    token_endpoint: `${base}/token`,
    jwks_uri: `${base}/keys`,
  };
}

/** Azurite checks the claims of a token, but not its signature. */
function tokenFor(form: URLSearchParams): [number, object] {
  if (form.get('client_id') !== 'backups') {
    return [400, { error: 'invalid_client', error_description: 'no federated credential' }];
  }
  const now = Math.floor(Date.now() / 1000) - 60;
  const iss = `https://sts.windows.net/${TENANT}/`;
  const claims = { aud: 'https://storage.azure.com', iss, iat: now, nbf: now, exp: now + 3600 };
  const parts = [{ alg: 'HS256', typ: 'JWT' }, claims, {}].map((part) =>
    Buffer.from(JSON.stringify(part)).toString('base64url'),
  );
  return [200, { token_type: 'Bearer', expires_in: 3600, access_token: parts.join('.') }];
}
