/**
 * Downloads the key set of a token issuer. The requests use HTTPS with the system's CAs, carry no credentials, follow
 * no redirect, and are limited in size and time.
 */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { errorMessage } from '#kube/errors.ts';
import { stringAt } from '#kube/object.ts';

export const DISCOVERY_PATH = '/.well-known/openid-configuration';
const MAX_BYTES = 256 * 1024;

/** Returns the key set that the issuer's OpenID discovery document names. */
export async function discoverKeySet(issuer: string, signal: AbortSignal): Promise<unknown> {
  const url = issuer.replace(/\/$/, '') + DISCOVERY_PATH;
  const document = await downloadJson(url, signal);
  if (stringAt(document, 'issuer') !== issuer) throw new Error(`${url} is for another issuer`);
  const keysUrl = stringAt(document, 'jwks_uri');
  if (keysUrl === '') throw new Error(`${url} has no jwks_uri`);
  return downloadJson(keysUrl, signal);
}

export async function downloadJson(url: string, signal: AbortSignal): Promise<unknown> {
  if (URL.parse(url)?.protocol !== 'https:') throw new Error(`${url} is not an HTTPS URL`);
  const request = get(url, { agent: false, signal });
  try {
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    // A later error also ends the response.
    request.on('error', () => undefined);
    if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of response as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > MAX_BYTES) throw new Error(`the response exceeds ${MAX_BYTES} bytes`);
      chunks.push(chunk);
    }
    return JSON.parse(Buffer.concat(chunks).toString());
  } catch (error) {
    throw new Error(`${url}: ${signal.aborted ? 'timed out' : causeOf(error)}`, { cause: error });
  } finally {
    request.destroy();
  }
}

/** Omits addresses and response text, because the cause appears in a condition that must not change with each retry. */
function causeOf(error: unknown): string {
  if (error instanceof SyntaxError) return 'the response is not JSON';
  return (error as NodeJS.ErrnoException).code ?? errorMessage(error);
}
