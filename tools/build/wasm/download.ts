/** Downloads files through the proxy that npm's settings or the usual environment variables name. */
import { readFileSync } from 'node:fs';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import { buffer } from 'node:stream/consumers';

/** The longest wait for a connection or for more data. Some firewalls drop packets instead of refusing them. */
export const SILENCE_SECONDS = 10;
const MAX_REDIRECTS = 5;

/** The variables in lower case, which both Node and apt read. An empty value means none. */
export type ProxyVariables = Readonly<Record<'http_proxy' | 'https_proxy' | 'no_proxy', string>>;

function firstOf(...names: readonly string[]): string {
  return names.map((name) => process.env[name]).find(Boolean) ?? '';
}

/** Returns the proxy settings. `npm run` exports npm's own settings as `npm_config_*`, and they take precedence. */
export function proxyVariables(): ProxyVariables {
  const withScheme = (proxy: string): string => proxy.replace(/^(?!$|\w+:\/\/)/, 'http://');
  const secure = firstOf(
    'npm_config_https_proxy',
    'npm_config_proxy',
    'https_proxy',
    'HTTPS_PROXY',
  );
  return {
    https_proxy: withScheme(secure),
    // Like npm, use the HTTPS proxy for plain HTTP if it is the only one.
    http_proxy: withScheme(firstOf('npm_config_proxy', 'http_proxy', 'HTTP_PROXY') || secure),
    no_proxy: firstOf('npm_config_noproxy', 'no_proxy', 'NO_PROXY').replaceAll(/[\s,]+/g, ','),
  };
}

/** Node would ignore another kind of proxy, and would quote a malformed URL with its password. */
function checkProxy(proxy: string): void {
  if (proxy === '' || /^https?:$/.test(URL.parse(proxy)?.protocol ?? '')) return;
  throw new Error('the proxy setting of npm or HTTPS_PROXY is not a valid http:// or https:// URL');
}

function get(address: URL, timeout: number): Promise<IncomingMessage> {
  const client = address.protocol === 'https:' ? https : http;
  // A proxy that inspects TLS has a CA of its own.
  const caFile = firstOf('npm_config_cafile');
  const ca = caFile === '' ? undefined : readFileSync(caFile);
  const proxyEnv = proxyVariables();
  checkProxy(proxyEnv.https_proxy);
  checkProxy(proxyEnv.http_proxy);
  const agent = new client.Agent({ proxyEnv, timeout });
  return new Promise((resolve, reject) => {
    const request = client.get(address, { agent, ca, timeout }, resolve);
    request.on('error', reject);
    request.on('timeout', () => {
      request.destroy(new Error(`no response for ${timeout} ms`));
    });
  });
}

export async function download(
  address: string,
  silenceMs: number = SILENCE_SECONDS * 1000,
): Promise<Uint8Array> {
  let url = new URL(address);
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const response = await get(url, silenceMs);
    const { statusCode = 0, headers } = response;
    if (statusCode === 200) return buffer(response);
    response.destroy();
    if (statusCode < 300 || statusCode >= 400 || headers.location === undefined) {
      throw new Error(`the server returned status ${statusCode}`);
    }
    url = new URL(headers.location, url);
  }
  throw new Error(`the server redirected more than ${MAX_REDIRECTS} times`);
}
