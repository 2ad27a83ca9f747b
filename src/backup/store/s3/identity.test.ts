/**
 * Tests the identity and encryption headers that are sent to a bucket. The bucket and the services that issue pod
 * credentials are mocked, because no S3 server that can run here supports them.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { S3Store } from './store.ts';
import { pieces, textOf } from '#backup/store/testing/content.ts';
import { listen } from '#backup/store/testing/listen.ts';
import { locationAt, setAwsEnvironment, TEST_KEYS } from '#backup/store/testing/s3-access.ts';

const ROLE = 'arn:aws:iam::000000000000:role/backups';
const MINUTE_MS = 60_000;

let folder: string;
let tokenFile: string;
let servers: Server[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-identity-'));
  tokenFile = join(folder, 'token');
  writeFileSync(tokenFile, 'token-of-the-pod');
  servers = [];
});
afterEach(() => {
  for (const server of servers) server.close().closeAllConnections();
  rmSync(folder, { recursive: true, force: true });
});

type Answer = (request: IncomingMessage, response: ServerResponse) => unknown;

async function serve(answer: Answer): Promise<string> {
  const server = createServer((request, response) => void answer(request, response));
  servers.push(server);
  return (await listen(server)).endpoint;
}

/** A fake bucket that stores only object names and records all requests. */
async function bucket(): Promise<{ endpoint: string; asked: IncomingMessage[] }> {
  const asked: IncomingMessage[] = [];
  const names = new Set<string>();
  const endpoint = await serve((request, response) => {
    asked.push(request);
    request.resume();
    const { pathname } = new URL(request.url ?? '', 'http://bucket');
    const isWrite = request.method === 'PUT';
    response.statusCode = isWrite ? (names.has(pathname) ? 412 : 200) : 404;
    if (isWrite) names.add(pathname);
    request.on('end', () => response.end());
  });
  return { endpoint, asked };
}

test('a ServiceAccount token is exchanged for role credentials, which sign the requests', async () => {
  const forms: URLSearchParams[] = [];
  const sts = await serve(async (request, response) => {
    forms.push(new URLSearchParams(await text(request)));
    const until = new Date(Date.now() + 60 * MINUTE_MS).toISOString();
    response.setHeader('content-type', 'text/xml').end(
      `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
        <AssumeRoleWithWebIdentityResult><Credentials>
          <AccessKeyId>KEYOFROLE</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
          <SessionToken>session-of-role</SessionToken><Expiration>${until}</Expiration>
        </Credentials></AssumeRoleWithWebIdentityResult>
      </AssumeRoleWithWebIdentityResponse>`,
    );
  });
  setAwsEnvironment({
    AWS_ROLE_ARN: ROLE,
    AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile,
    AWS_ENDPOINT_URL_STS: sts,
    AWS_REGION: 'eu-central-1',
  });
  const { endpoint, asked } = await bucket();
  const store = new S3Store(locationAt({ endpoint }));
  for (const name of ['a', 'b']) {
    await expect(textOf(store.read(name))).rejects.toMatchObject({ code: 'Missing' });
  }
  store.close();
  expect(forms.map((form) => form.get('RoleArn'))).toEqual([ROLE]);
  expect(forms[0].get('WebIdentityToken')).toBe('token-of-the-pod');
  expect(asked.length).toBeGreaterThan(1);
  for (const { headers } of asked) {
    expect(headers.authorization).toContain('Credential=KEYOFROLE/');
    expect(headers['x-amz-security-token']).toBe('session-of-role');
  }
});

test("the EKS Pod Identity agent is called with the pod's token", async () => {
  const tokens: (string | undefined)[] = [];
  const agent = await serve(({ headers }, response) => {
    tokens.push(headers.authorization);
    const Expiration = new Date(Date.now() + 60 * MINUTE_MS).toISOString();
    const keys = { AccessKeyId: 'KEYOFPOD', SecretAccessKey: 'secret', Token: 'session-of-pod' };
    response.end(JSON.stringify({ ...keys, Expiration }));
  });
  setAwsEnvironment({
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${agent}/v1/credentials`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: tokenFile,
  });
  const { endpoint, asked } = await bucket();
  const store = new S3Store(locationAt({ endpoint }));
  await expect(textOf(store.read('a'))).rejects.toMatchObject({ code: 'Missing' });
  store.close();
  expect(tokens).toEqual(['token-of-the-pod']);
  expect(asked[0].headers.authorization).toContain('Credential=KEYOFPOD/');
  expect(asked[0].headers['x-amz-security-token']).toBe('session-of-pod');
});

test("a write requests the location's server-side encryption and KMS key", async () => {
  setAwsEnvironment(TEST_KEYS);
  const { endpoint, asked } = await bucket();
  const encryption = { serverSideEncryption: 'aws:kms', kmsKeyId: 'alias/backups' } as const;
  const store = new S3Store(locationAt({ endpoint }, encryption));
  await store.create('shop/id/a', 1, pieces('1'));
  store.close();
  const written = asked.filter(
    ({ method, url }) => method === 'PUT' && url?.includes('/shop/id/a'),
  );
  expect(written).toHaveLength(1);
  expect(written[0].headers).toMatchObject({
    'x-amz-server-side-encryption': 'aws:kms',
    'x-amz-server-side-encryption-aws-kms-key-id': 'alias/backups',
  });
});
