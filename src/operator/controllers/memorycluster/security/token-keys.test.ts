/** Reads the keys from a fake API server and from an HTTPS issuer on the loopback interface. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setDefaultCACertificates } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import type { Settings } from '#protocol/admin/wire.ts';
import { KubeClient } from '#kube/client.ts';
import { fail, FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { TestIssuer } from '#protocol/auth/testing/issuer.ts';
import type { Observed, ObservedTokenKeys } from '#operator/controllers/memorycluster/observed.ts';
import { createCa, issue } from '#control/pki/certificate.ts';
import { TEST_AUDIENCE, TokenKeyReader, type TokenOptions } from './token-keys.ts';

const [INTERNAL, EXTERNAL] = [new TestIssuer('ES256'), new TestIssuer('RS256')];
const [INTERNAL_KEY, EXTERNAL_KEY] = [INTERNAL, EXTERNAL].map(({ trust }) => trust.keys[0]);
const USER = {
  name: 'app',
  on: true,
  passwordSha256: [],
  noPassword: false,
  accessString: 'on',
  tokenSubjects: ['a'],
};
const ACL: Observed['acl'] = {
  state: 'found',
  name: 'apps',
  users: [{ name: 'app', uid: 'uid', setting: USER }],
};
/** A result that is this old is never returned. */
const LONG_MS = 300_000;

const ca = await createCa('public CA');
const pair = await issue({ ca, commonName: 'issuer', ipAddresses: ['127.0.0.1'] });

/** By default it behaves like EKS: only the issuer publishes the key that signs the tokens. */
class Platform {
  readonly api = new FakeApiServer();
  readonly issuerRequests: IncomingMessage[] = [];
  readonly #folder = mkdtempSync(join(tmpdir(), 'holdfast-token-'));
  issuer = '';
  apiKeys: readonly object[] | null = [INTERNAL_KEY];
  /** Replaces the issuer's responses. */
  fault: ((response: ServerResponse) => unknown) | null = null;
  nowMs = 0;

  static async start(): Promise<Platform> {
    const platform = new Platform();
    const server = createServer({ cert: pair.certificate, key: pair.key }, (request, response) =>
      platform.#serve(request, response),
    );
    await Promise.all([once(server.listen(0, '127.0.0.1'), 'listening'), platform.api.start()]);
    onTestFinished(async () => {
      server.close().closeAllConnections();
      await platform.api.stop();
      rmSync(platform.#folder, { recursive: true });
    });
    setDefaultCACertificates([ca.certificate]);
    platform.issuer = `https://127.0.0.1:${(server.address() as AddressInfo).port}/id/ABC`;
    platform.api.fault = (_request, response) => {
      const { issuer, apiKeys: keys } = platform;
      if (keys === null) fail(response, 403, 'Forbidden');
      else response.end(JSON.stringify({ issuer, jwks_uri: 'https://127.0.0.1:1/private', keys }));
      return 'handled';
    };
    return platform.signWith(EXTERNAL);
  }

  signWith(signer: TestIssuer, claims: object = {}): this {
    const token = signer.token({ iss: this.issuer, aud: [TEST_AUDIENCE], ...claims });
    writeFileSync(join(this.#folder, 'token'), token);
    return this;
  }

  /** Starts an operator. The returned function advances its clock and observes the keys. */
  operator(
    options: TokenOptions = {},
    kept: Settings | null = null,
  ): (afterMs?: number, acl?: Observed['acl']) => Promise<ObservedTokenKeys> {
    const client = new KubeClient({ config: this.api.config() });
    const testFile = join(this.#folder, 'token');
    const reader = new TokenKeyReader(client, { testFile, ...options }, () => this.nowMs);
    return (afterMs = 0, acl = ACL) => {
      this.nowMs += afterMs;
      return reader.observe(acl, kept);
    };
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    this.issuerRequests.push(request);
    const documents: Readonly<Record<string, object>> = {
      '/id/ABC/.well-known/openid-configuration': {
        issuer: this.issuer,
        jwks_uri: `${this.issuer}/keys`,
      },
      '/id/ABC/keys': { keys: [EXTERNAL_KEY] },
    };
    if (this.fault === null) response.end(JSON.stringify(documents[request.url ?? '']));
    else this.fault(response);
  }
}

const unavailable = (response: ServerResponse): unknown => response.writeHead(503).end();

test('keys that only the issuer publishes are added, and the issuer gets no credentials', async () => {
  const platform = await Platform.start();
  const { signer, ...rest } = await platform.operator()();
  expect(rest).toEqual({ error: '', refusal: '' });
  expect(signer?.issuer).toBe(platform.issuer);
  expect(new Set(signer?.keys)).toEqual(new Set([INTERNAL_KEY, EXTERNAL_KEY]));
  const headers = platform.issuerRequests.flatMap((request) => Object.keys(request.headers));
  expect(new Set(headers)).toEqual(new Set(['host', 'connection']));
});

test('keys are read once a minute if a user needs them, and are normalized', async () => {
  const platform = await Platform.start();
  const observe = platform.operator();
  await observe(0, { state: 'open' });
  expect([...platform.api.requests, ...platform.issuerRequests]).toEqual([]);
  const first = await observe();
  platform.apiKeys = [EXTERNAL_KEY, { ...INTERNAL_KEY, x5c: ['other'] }, { kty: 'OKP' }];
  expect(await observe(LONG_MS)).toEqual(first);
  platform.apiKeys = [EXTERNAL_KEY];
  expect(await observe(59_000)).toEqual(first);
  expect(platform.issuerRequests).toHaveLength(4);
  // The reconcile that starts a refresh does not wait for it.
  expect(await observe(1000)).toEqual(first);
  await expect
    .poll(async () => (await observe()).signer?.keys, { timeout: 10_000 })
    .toEqual([EXTERNAL_KEY]);
});

test('a source that fails keeps its last keys', async () => {
  const platform = await Platform.start();
  const observe = platform.operator();
  const first = await observe();
  platform.fault = unavailable;
  expect(await observe(LONG_MS)).toEqual({
    ...first,
    error: expect.stringMatching(/^issuer: .*status 503$/),
  });
  platform.apiKeys = null;
  expect(await observe(LONG_MS)).toEqual({ ...first, error: 'API server: Forbidden' });
});

test("an operator that restarts while the issuer is down does not replace the cluster's keys", async () => {
  const platform = await Platform.start();
  const tokenTrust = { ...EXTERNAL.trust, issuer: platform.issuer };
  platform.fault = unavailable;
  const kept = { revision: 2, users: [USER], parameters: {}, tokenTrust };
  expect(await platform.operator({}, kept)()).toEqual({
    signer: null,
    error: expect.stringContaining('status 503'),
    refusal: '',
  });
});

test("an unreachable issuer is no error if the API server's keys verify the token", async () => {
  const platform = (await Platform.start()).signWith(INTERNAL);
  platform.fault = unavailable;
  const signer = { issuer: platform.issuer, keys: [INTERNAL_KEY] };
  expect(await platform.operator()()).toEqual({ signer, error: '', refusal: '' });
});

test.each<[string, (response: ServerResponse, issuer: string) => unknown]>([
  [
    'status 302',
    (response, issuer) => response.writeHead(302, { location: `${issuer}/keys` }).end(),
  ],
  ['not JSON', (response) => response.end('<html>')],
  ['exceeds 262144 bytes', (response) => response.write(' '.repeat(300_000))],
  ['timed out', (response) => response.write('{')],
  ['for another issuer', (response) => response.end('{"issuer": "https://other.test"}')],
  ['no jwks_uri', (response, issuer) => response.end(JSON.stringify({ issuer }))],
  [
    'not an HTTPS URL',
    (response, issuer) =>
      response.end(JSON.stringify({ issuer, jwks_uri: issuer.replace('https', 'http') })),
  ],
  [
    '0 RS256 or ES256 keys',
    (response, issuer) =>
      response.end(JSON.stringify({ issuer, jwks_uri: issuer, keys: [{ kty: 'RSA' }] })),
  ],
])("the issuer's response is rejected: %s", async (cause, respond) => {
  const platform = await Platform.start();
  platform.fault = (response) => respond(response, platform.issuer);
  expect(await platform.operator()()).toEqual({
    signer: { issuer: platform.issuer, keys: [INTERNAL_KEY] },
    error: expect.stringContaining(cause),
    refusal: 'unknown-key',
  });
});

test('an issuer with an untrusted certificate gets no request', async () => {
  const platform = await Platform.start();
  setDefaultCACertificates([(await createCa('other CA')).certificate]);
  expect(await platform.operator()()).toMatchObject({
    error: expect.stringContaining('SELF_SIGNED_CERT'),
    refusal: 'unknown-key',
  });
  expect(platform.issuerRequests).toEqual([]);
});

test('the options replace the issuer, its discovery document and its key set', async () => {
  const platform = await Platform.start();
  const refusalWith = async (options: TokenOptions): Promise<string | undefined> =>
    (await platform.operator(options)()).refusal;
  expect(await refusalWith({ jwks: { keys: [] } })).toBe('unknown-key');
  expect(await refusalWith({ jwks: { keys: [EXTERNAL_KEY] } })).toBe('');
  expect(platform.issuerRequests).toEqual([]);
  const jwksUrl = `${platform.issuer}/keys`;
  platform.signWith(EXTERNAL, { iss: 'other' });
  expect(await refusalWith({ jwksUrl })).toBe('wrong-issuer');
  platform.apiKeys = null;
  expect(await refusalWith({ jwksUrl, issuer: 'other' })).toBe('');
  expect(platform.issuerRequests.map(({ url }) => url)).toEqual(['/id/ABC/keys', '/id/ABC/keys']);
});

test('without a test token, the keys are returned untested', async () => {
  const platform = await Platform.start();
  const observed = await platform.operator({ testFile: '' })();
  expect(observed.signer?.keys).toHaveLength(2);
  expect(observed).not.toHaveProperty('refusal');
});
