/** Restricts the console to the holder of its URL, and its page to its own resources. */
import { hash, timingSafeEqual } from 'node:crypto';
import type { MiddlewareHandler } from 'hono';
import { NONCE, secureHeaders } from 'hono/secure-headers';
import { failure } from './failure.ts';

/** Refuses requests that lack the token, come from another site, or use another host name (DNS rebinding). */
export function requireAccess(token: string, port: number): MiddlewareHandler {
  const hosts = ['127.0.0.1', 'localhost'].map((name) => new URL(`http://${name}:${port}`).host);
  const expected = hash('sha256', token, 'buffer');
  return async ({ req }, next) => {
    const { host = '', origin = `http://${host}`, 'sec-fetch-site': site = 'none' } = req.header();
    if (!hosts.includes(host)) {
      return failure(403, 'wrong-host', `The console is served only at ${hosts.join(' and ')}.`);
    }
    if (origin !== `http://${host}` || !['none', 'same-origin'].includes(site)) {
      const message = 'The request comes from another site. Paste the URL into the address bar.';
      return failure(403, 'wrong-origin', message);
    }
    if (!timingSafeEqual(hash('sha256', req.path.split('/')[1] ?? '', 'buffer'), expected)) {
      const message = 'The token is missing or outdated. Open the URL that the command printed.';
      return failure(403, 'wrong-token', message);
    }
    return await next();
  };
}

export const securityHeaders = secureHeaders({
  contentSecurityPolicy: {
    defaultSrc: ["'none'"],
    scriptSrc: ["'self'"],
    // The component library writes its theme into style elements.
    styleSrc: ["'self'", NONCE],
    imgSrc: ["'self'"],
    connectSrc: ["'self'"],
    baseUri: ["'none'"],
    formAction: ["'none'"],
    frameAncestors: ["'none'"],
  },
  // The URL contains the token. With `no-referrer`, browsers may send `Origin: null`.
  referrerPolicy: 'same-origin',
  strictTransportSecurity: false,
  xFrameOptions: 'DENY',
});

export const noStore: MiddlewareHandler = async (context, next) => {
  await next();
  context.header('cache-control', 'no-store');
};
