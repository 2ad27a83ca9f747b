import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { createCa, issue } from '#control/pki/certificate.ts';
import { download, proxyVariables } from './download.ts';

beforeEach(() => {
  for (const name of Object.keys(process.env)) {
    if (/proxy$/i.test(name)) vi.stubEnv(name, undefined);
  }
});

afterEach(() => {
  vi.unstubAllEnvs();
});

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const serveFile: RequestListener = ({ url }, response) => {
  if (url === '/file') response.end('direct');
  else response.writeHead(302, { location: url === '/moved' ? '/file' : url }).end();
};

/** Starts an HTTPS server whose CA is npm's `cafile`. */
async function secureOrigin(): Promise<string> {
  const ca = await createCa('test');
  const { key, certificate } = await issue({ ca, commonName: 'x', ipAddresses: ['127.0.0.1'] });
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-download-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'ca.crt'), ca.certificate);
  vi.stubEnv('npm_config_cafile', join(folder, 'ca.crt'));
  return listen(createSecureServer({ key, cert: certificate }, serveFile));
}

/** Starts a proxy that tunnels to `origin` and records the requested targets. */
async function proxyTo(origin: string): Promise<{ address: string; targets: string[] }> {
  const targets: string[] = [];
  const proxy = createServer(({ url = '' }, response) => {
    targets.push(url);
    response.end('proxied');
  });
  proxy.on('connect', ({ url = '' }, client) => {
    targets.push(url);
    const server = connect(Number(origin.split(':')[1]), '127.0.0.1');
    for (const socket of [client, server]) socket.on('error', () => undefined);
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    client.pipe(server).pipe(client);
  });
  return { address: await listen(proxy), targets };
}

async function textAt(address: string): Promise<string> {
  return Buffer.from(await download(address)).toString();
}

test.each(['HTTPS_PROXY', 'https_proxy', 'npm_config_https_proxy', 'npm_config_proxy'])(
  'an HTTPS download uses the proxy in %s',
  async (name) => {
    const origin = await secureOrigin();
    const { address, targets } = await proxyTo(origin);
    vi.stubEnv(name, `http://${address}`);
    expect(await textAt(`https://${origin}/file`)).toBe('direct');
    expect(targets).toEqual([origin]);
  },
);

test.each(['NO_PROXY', 'no_proxy', 'npm_config_noproxy'])(
  'an HTTP download uses HTTP_PROXY unless %s lists the host',
  async (name) => {
    const origin = await listen(createServer(serveFile));
    vi.stubEnv('HTTP_PROXY', (await proxyTo(origin)).address);
    expect(await textAt(`http://${origin}/file`)).toBe('proxied');
    vi.stubEnv(name, 'other.example\n\n127.0.0.1');
    expect(await textAt(`http://${origin}/file`)).toBe('direct');
  },
);

test("npm's proxy takes precedence, and a single proxy also serves apt's plain HTTP", () => {
  vi.stubEnv('HTTPS_PROXY', 'http://a.example:1');
  vi.stubEnv('npm_config_https_proxy', 'http://b.example:1');
  const proxy = 'http://b.example:1';
  expect(proxyVariables()).toEqual({ https_proxy: proxy, http_proxy: proxy, no_proxy: '' });
});

test('a download follows a limited number of redirects', async () => {
  const origin = await listen(createServer(serveFile));
  expect(await textAt(`http://${origin}/moved`)).toBe('direct');
  await expect(download(`http://${origin}/loop`)).rejects.toThrow('redirected more than 5 times');
});

test('a download fails if the server or the proxy stays silent', async () => {
  const silent = createServer(() => undefined).on('connect', (_, socket) => {
    onTestFinished(() => void socket.destroy());
  });
  const address = await listen(silent);
  await expect(download(`http://${address}/file`, 50)).rejects.toThrow('no response for 50 ms');
  vi.stubEnv('HTTPS_PROXY', `http://${address}`);
  await expect(download(`https://${address}/file`, 50)).rejects.toThrow(/50 ?ms/);
});

test.each(['http://user:secret@[proxy', 'socks5://user:secret@127.0.0.1:1'])(
  'the unusable proxy %s is an error that does not quote its password',
  async (proxy) => {
    const origin = await listen(createServer(serveFile));
    vi.stubEnv('HTTPS_PROXY', proxy);
    await expect(download(`http://${origin}/file`)).rejects.toThrow(
      /^the proxy setting of npm or HTTPS_PROXY is not a valid http:\/\/ or https:\/\/ URL$/,
    );
  },
);
