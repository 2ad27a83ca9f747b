import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type IncomingMessage, request, type RequestOptions } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { beforeAll, expect, test } from 'vitest';
import { LocalControlPlane } from '#local/control-plane/control-plane.ts';
import { LocalPlatform } from '#local/control-plane/platform.ts';
import { loadPage } from './page.ts';
import { startConsole } from './server.ts';

const SCRIPT = 'start();\n'.repeat(500);
const page = new Map([
  ['index.html', Buffer.from('CSP_NONCE CSP_NONCE')],
  ['assets/main.js', Buffer.from(SCRIPT)],
]);

let platform: LocalPlatform;
let url: URL;

beforeAll(async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-console-'));
  const plane = await LocalControlPlane.open({ directory });
  platform = new LocalPlatform(plane);
  const server = await startConsole({ platform, port: 0, page });
  url = new URL(server.url);
  return async () => {
    await server.close();
    await plane.stop();
    rmSync(directory, { recursive: true });
  };
});

/** Unlike `fetch`, sends any header and path unchanged. Returns the status and the body. */
async function send(options: RequestOptions, body?: string): Promise<string> {
  const sent = request(url, { ...options, agent: false }).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return `${response.statusCode} ${await text(response)}`;
}

function post(name: string, body: string, extra: object = {}): Promise<string> {
  const headers = { 'content-type': 'application/json', ...extra };
  return send({ method: 'POST', path: `${url.pathname}api/${name}`, headers }, body);
}

test('the page has a strict policy, with a new nonce in each response', async () => {
  const response = await fetch(url);
  const [nonce, second] = (await response.text()).split(' ');
  expect(second).toBe(nonce);
  expect(await (await fetch(url)).text()).not.toContain(nonce);
  expect(Object.fromEntries(response.headers)).toMatchObject({
    'content-security-policy':
      `default-src 'none'; script-src 'self'; style-src 'self' 'nonce-${nonce}'; img-src 'self'; ` +
      `connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'`,
    'cache-control': 'no-store',
    'referrer-policy': 'same-origin',
    'x-content-type-options': 'nosniff',
  });
});

test('files are compressed, and a URL without the last slash is redirected', async () => {
  const response = await fetch(new URL('assets/main.js', url));
  expect(response.headers.get('content-encoding')).toBe('gzip');
  expect(response.headers.get('content-type')).toContain('text/javascript');
  expect(await response.text()).toBe(SCRIPT);
  expect((await fetch(url.href.slice(0, -1))).url).toBe(url.href);
});

test.each(['127.0.0.1', 'localhost'])('the page can call procedures at %s', async (name) => {
  const host = `${name}:${url.port}`;
  const headers = { host, origin: `http://${host}`, 'sec-fetch-site': 'same-origin' };
  expect(await post('environment', '{}', headers)).toMatch(/^200 .*"platform":"local"/);
});

test('a request without the exact token is refused', async () => {
  const token = url.pathname.slice(1, -1);
  for (const prefix of ['', '/%', `/${token.slice(0, -1)}`, `/${token}0`, `/${token}/..`]) {
    expect(await send({ path: `${prefix}/` })).toMatch(/^403 .*wrong-token/);
    expect(await send({ method: 'POST', path: `${prefix}/api/environment` })).toMatch(/^403 /);
  }
});

test.each([
  [{ host: 'other.test' }, 'wrong-host'],
  [{ host: '127.0.0.1:1' }, 'wrong-host'],
  [{ origin: 'http://other.test' }, 'wrong-origin'],
  [{ origin: 'http://127.0.0.1:1' }, 'wrong-origin'],
  [{ origin: 'null' }, 'wrong-origin'],
  [{ 'sec-fetch-site': 'cross-site' }, 'wrong-origin'],
  [{ 'sec-fetch-site': 'same-site' }, 'wrong-origin'],
])('a request with the token and %j is refused', async (headers, code) => {
  expect(await send({ headers })).toContain(`403 {"code":"${code}"`);
  expect(await post('environment', '{}', headers)).toContain(`403 {"code":"${code}"`);
});

test.each([
  [{ 'content-type': 'text/plain' }, '{}', 415],
  [{ 'transfer-encoding': 'chunked' }, '{}', 411],
  [{ 'content-length': 2 ** 21 + 1 }, '{}', 413],
  [{}, '{', 400],
  [{}, 'null', 400],
])('a call with %j and the body %s fails with %i', async (headers, body, status) => {
  expect(await post('environment', body, headers)).toContain(`${status} {"code":"invalid-`);
});

test('only files of the page and declared procedures exist', async () => {
  for (const path of ['assets', '..%2fserver%2fpage.ts', 'api/environment']) {
    expect(await send({ path: url.pathname + path })).toMatch(/^404 /);
  }
  expect(await post('constructor', '{}')).toMatch(/^404 /);
});

test('invalid input is refused by field name, without its value', async () => {
  expect(await post('cluster', '{"namespace":"default","name":".."}')).toMatch(/^400 .*name: must/);
  expect(await post('cluster', '{"namespace":"default","name":12345}')).not.toContain('12345');
});

test.each(['failover', 'restart'])('%s requires the typed name', async (name) => {
  const input = { namespace: 'default', name: 'shop', target: '0001', confirmation: 'sho' };
  expect(await post(name, JSON.stringify(input))).toMatch(/^400 .*type shop to confirm/);
});

test('a used port and a missing page are reported with their remedies', async () => {
  await expect(startConsole({ platform, page, port: Number(url.port) })).rejects.toThrow(
    'choose another port',
  );
  expect(() => loadPage(platform.context)).toThrow('npm run setup');
});
