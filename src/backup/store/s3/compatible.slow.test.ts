/**
 * Tests stores that implement only a part of the S3 API. A proxy in front of versitygw imitates the refusals that are
 * documented or reported for them.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { digestOf, noise, pieces, textOf } from '#backup/store/testing/content.ts';
import { behaveAsStore } from '#backup/store/testing/contract.ts';
import { setCloudEnvironment } from '#backup/store/testing/emulators.ts';
import {
  type Refusal,
  type RefusingProxy,
  type Rule,
  startProxy,
} from '#backup/store/testing/refusing-proxy.ts';
import { locationAt, setAwsEnvironment, TEST_KEYS } from '#backup/store/testing/s3-access.ts';
import { S3Server, VERSITY } from '#backup/store/testing/s3-server.ts';
import { openStore } from '#backup/store/open.ts';
import { S3Store } from './store.ts';

const MIB = 1 << 20;
const folder = mkdtempSync(join(tmpdir(), 'holdfast-compatible-'));

function refusal(status: number, code: string, message: string): Refusal {
  return { status, body: `<Error><Code>${code}</Code><Message>${message}</Message></Error>` };
}

const NOT_IMPLEMENTED = refusal(501, 'NotImplemented', 'a header is not implemented');
const has = ({ headers }: IncomingMessage, pattern: RegExp): boolean =>
  Object.keys(headers).some((name) => pattern.test(name));
const isCompletion = ({ method, url = '' }: IncomingMessage): boolean =>
  method === 'POST' && url.includes('uploadId=');
const fileOf = ({ url = '' }: IncomingMessage): string => join(folder, url.split('?')[0]);

const r2: Rule = (request) => (has(request, /checksum-type/) ? NOT_IMPLEMENTED : undefined);
const b2: Rule = (request) => {
  if (has(request, /checksum/)) return refusal(400, 'InvalidArgument', 'unsupported header');
  return has(request, /if-none-match/) ? NOT_IMPLEMENTED : undefined;
};
const google: Rule = (request) => {
  if (has(request, /checksum/)) return refusal(403, 'SignatureDoesNotMatch', 'invalid argument');
  // The header is signed and cannot be removed, so the proxy makes the condition true instead.
  if (has(request, /if-none-match/)) rmSync(fileOf(request), { force: true });
  const isDeletion = request.method === 'DELETE' && !request.url?.includes('uploadId=');
  return isDeletion && !existsSync(fileOf(request))
    ? refusal(404, 'NoSuchKey', 'no key')
    : undefined;
};

afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe.skipIf(VERSITY === undefined)('an S3-compatible store (needs versitygw on PATH)', () => {
  let server: S3Server;
  let stores = 0;
  const reset = (): void => {
    setAwsEnvironment(TEST_KEYS);
    setCloudEnvironment({});
  };

  beforeAll(async () => {
    reset();
    server = await S3Server.start({ folder, buckets: ['backups'] });
  });
  beforeEach(reset);
  afterAll(() => server.kill());

  async function open(rule?: Rule) {
    const proxy = await startProxy(server.port, rule);
    const warnings: string[] = [];
    const location = locationAt(proxy, { prefix: `store-${++stores}` });
    const store = new S3Store(location, (text) => warnings.push(text));
    onTestFinished(() => {
      store.close();
      proxy.close();
    });
    return { proxy, store, warnings };
  }

  describe.each([
    ['Cloudflare R2', r2, true],
    ['Backblaze B2', b2, false],
    ['the S3 API of Google Cloud Storage', google, false],
  ])('with the refusals of %s', (_, rule, isExclusive) => {
    let proxy: RefusingProxy;
    afterAll(() => proxy.close());
    behaveAsStore(
      async () => {
        proxy = await startProxy(server.port, rule);
        return locationAt(proxy, { prefix: `store-${++stores}` });
      },
      { isExclusive },
    );
  });

  const atCompletion =
    (header: RegExp): Rule =>
    (request) =>
      isCompletion(request) && has(request, header) ? NOT_IMPLEMENTED : undefined;

  test.each<[string, Rule, string, string, number]>([
    ['nothing', () => undefined, 'x-amz-checksum-crc32', 'x-amz-checksum-crc32', 0],
    ['full-object checksums', r2, 'x-amz-checksum-crc32', 'content-md5', 0],
    [
      'a checksum in the completion',
      atCompletion(/checksum/),
      'x-amz-checksum-crc32',
      'content-md5',
      0,
    ],
    [
      'a condition in the completion',
      atCompletion(/if-none/),
      'x-amz-checksum-crc32',
      'x-amz-checksum-crc32',
      0,
    ],
    ['checksums and conditions', b2, 'content-md5', 'content-md5', 1],
    ['checksums, and ignores conditions', google, 'content-md5', 'content-md5', 1],
  ])(
    'if the store refuses %s, each body has the best checksum',
    async (_, rule, small, large, warned) => {
      const { proxy, store, warnings } = await open(rule);
      await store.create('shop/id/small', 1, pieces('1'));
      await store.create('shop/id/large', 9 * MIB, noise(1, 9 * MIB));
      expect(await digestOf(store.read('shop/id/large'))).toBe(await digestOf(noise(1, 9 * MIB)));
      const checksumsOf = (name: string): string[] =>
        proxy.requests
          .filter(({ method, url }) => method === 'PUT' && url?.includes(name))
          .flatMap(({ headers }) => Object.keys(headers).filter((key) => /md5|crc/.test(key)));
      expect(checksumsOf('/small')).toEqual([small]);
      expect(checksumsOf('/large')).toEqual([large, large]);
      const warning: unknown = expect.stringContaining('does not support conditional writes');
      expect(warnings).toEqual(Array(warned).fill(warning));
    },
  );

  test('AWS_REQUEST_CHECKSUM_CALCULATION=WHEN_REQUIRED replaces CRC32 with MD5', async () => {
    setAwsEnvironment({ ...TEST_KEYS, AWS_REQUEST_CHECKSUM_CALCULATION: 'WHEN_REQUIRED' });
    const { proxy, store } = await open();
    await store.create('shop/id/large', 9 * MIB, noise(1, 9 * MIB));
    expect(proxy.requests.filter((request) => has(request, /checksum/))).toEqual([]);
    expect(proxy.requests.some((request) => has(request, /content-md5/))).toBe(true);
  });

  test('checksum support is also detected at an endpoint from AWS_ENDPOINT_URL', async () => {
    const { proxy } = await open(r2);
    setAwsEnvironment({ ...TEST_KEYS, AWS_ENDPOINT_URL: proxy.endpoint });
    const store = new S3Store(locationAt({ endpoint: '' }, { region: 'us-east-1' }));
    onTestFinished(() => store.close());
    await store.create('variable/id/a', 9 * MIB, noise(1, 9 * MIB));
    expect(proxy.requests.some((request) => has(request, /content-md5/))).toBe(true);
  });

  test('a denied write is not mistaken for a missing feature', async () => {
    const denied = refusal(403, 'AccessDenied', 'not allowed to perform kms:GenerateDataKey');
    const { proxy, store, warnings } = await open(() => denied);
    await expect(store.create('shop/id/a', 1, pieces('1'))).rejects.toThrow(
      /need kms:GenerateDataKey and kms:Decrypt on it \(HTTP 403 AccessDenied: not allowed to perform kms:/,
    );
    proxy.rule = () => undefined;
    await store.create('shop/id/a', 1, pieces('1'));
    expect(warnings).toEqual([]);
  });

  test.each<[string, Refusal, string]>([
    [
      'a known error',
      refusal(403, 'AccessDenied', 'the cap is exceeded'),
      '(HTTP 403 AccessDenied: the cap is exceeded)',
    ],
    ['an unknown error', refusal(409, 'Frozen', 'a\n\u009b2Jb'), 'HTTP 409 Frozen: a \\u009b2Jb'],
    [
      'the page of a proxy',
      { status: 403, body: 'blocked by policy 7' },
      'HTTP 403 blocked by policy 7',
    ],
    ['a long text', refusal(409, 'Long', 'x'.repeat(1e5)), 'xxx…'],
    [
      'a signed URL',
      refusal(409, 'Echo', 'at https://host/a?sig=secret now'),
      'at https://host/a now',
    ],
  ])("the message for %s has the store's text as one short line", async (_, answer, text) => {
    const { store } = await open(() => answer);
    const message = await textOf(store.read('a')).catch((error: Error) => error.message);
    expect(message).toContain(text);
    expect(message).toMatch(/^\P{Cc}{1,1000}$/u);
  });

  test.each([
    [false, '', '"name":"a"'],
    [false, 'more', '"name":"a"'],
    [true, '', 'without a continuation token'],
    [true, 'same', 'with a repeated continuation token'],
  ])(
    'a listing with IsTruncated %s and the token %j ends',
    async (isTruncated, token, expected) => {
      const { proxy, store } = await open(() => ({
        status: 200,
        body: `<ListBucketResult><IsTruncated>${isTruncated}</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>
        <Contents><Key>store-${stores}/a</Key><Size>1</Size></Contents></ListBucketResult>`,
      }));
      const outcome = await Array.fromAsync(store.list('')).catch(({ message }: Error) => message);
      expect(JSON.stringify(outcome)).toContain(expected);
      expect(proxy.requests.length).toBeLessThanOrEqual(2);
    },
  );

  test('a listing is sorted across pages, even if the store does not sort it', async () => {
    const { store } = await open(({ url = '' }) => {
      const isFirst = !url.includes('continuation-token');
      const next = isFirst ? '<NextContinuationToken>two</NextContinuationToken>' : '';
      const object = `<Contents><Key>store-${stores}/${isFirst ? 'b/1' : 'b.json'}</Key></Contents>`;
      return { status: 200, body: `<ListBucketResult>${next}${object}</ListBucketResult>` };
    });
    const names = (await Array.fromAsync(store.list(''))).map(({ name }) => name);
    expect(names).toEqual(['b.json', 'b/1']);
  });

  test('a proxy without a scheme is an HTTP proxy, and an unsupported scheme is refused', async () => {
    const proxy = await startProxy(server.port);
    onTestFinished(() => proxy.close());
    const access = { store: locationAt(server), encryptionKeyFile: '' };
    setCloudEnvironment({ HTTP_PROXY: new URL(proxy.endpoint).host });
    const store = await openStore(access);
    await expect(textOf(store.read('none'))).rejects.toMatchObject({ code: 'Missing' });
    store.close();
    expect(proxy.requests).toHaveLength(1);
    setCloudEnvironment({ HTTP_PROXY: proxy.endpoint.replace('http', 'socks5') });
    await expect(openStore(access)).rejects.toThrow('HTTP_PROXY must be a URL that begins with');
  });

  test('requests go through the proxy in HTTP_PROXY, unless NO_PROXY names the host', async () => {
    const proxy = await startProxy(server.port);
    onTestFinished(() => proxy.close());
    for (const NO_PROXY of ['127.0.0.1', '']) {
      setCloudEnvironment({ HTTP_PROXY: proxy.endpoint, NO_PROXY });
      const store = new S3Store(locationAt(server));
      await expect(textOf(store.read('none'))).rejects.toMatchObject({ code: 'Missing' });
      store.close();
      expect(proxy.requests).toHaveLength(NO_PROXY === '' ? 1 : 0);
    }
  });
});
