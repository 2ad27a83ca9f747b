/**
 * Verifies login tokens offline, with the public keys from the shard's settings. All connections of a pod send the same
 * token, so valid signatures are cached. The claims are checked at every login.
 */
import { hash } from 'node:crypto';
import type { Logger } from 'pino';
import type { LoginFailure, LoginResult, TokenPort, TokenTrust } from '#protocol/acl/login.ts';
import { checkClaims, type Claims, importKey, signedClaims, type SigningKey } from './jwt.ts';
import { unwrapToken } from './presigned.ts';

/** The longest argument that a client may send before it has logged in. */
const MAX_TOKEN_BYTES = 16 * 1024;
const MAX_CACHED = 2048;

export class TokenVerifier implements TokenPort {
  readonly #log: Pick<Logger, 'warn'>;
  /** Claims by the SHA-256 of their token, oldest first. */
  readonly #cache = new Map<string, Claims>();
  #trust: TokenTrust | undefined;
  #keys: readonly SigningKey[] = [];

  constructor(log: Pick<Logger, 'warn'>) {
    this.#log = log;
  }

  trust(trust: TokenTrust | undefined): void {
    if (JSON.stringify(trust) === JSON.stringify(this.#trust)) return;
    this.#trust = trust;
    this.#cache.clear();
    const given = trust?.keys ?? [];
    this.#keys = given.flatMap((jwk) => importKey(jwk) ?? []);
    const ignored = given.length - this.#keys.length;
    if (ignored > 0)
      this.#log.warn({ ignored }, 'ignoring token keys that are not valid RS256 or ES256 keys');
  }

  verify(token: Uint8Array, userName: string, wallMs: number): LoginResult {
    const trust = this.#trust;
    if (trust === undefined) return { reason: 'unknown-key' };
    if (token.length > MAX_TOKEN_BYTES) return { reason: 'malformed-token' };
    const nowSeconds = wallMs / 1000;
    const text = Buffer.from(token.buffer, token.byteOffset, token.length).toString('latin1');
    // A token that a command printed into a file ends with a line feed.
    const unwrapped = unwrapToken(text.trim(), {
      clusterName: trust.clusterName,
      userName,
      nowSeconds,
    });
    if (typeof unwrapped === 'string') return { reason: unwrapped };
    const claims = this.#claimsOf(unwrapped.jwt);
    if (typeof claims === 'string') return { reason: claims };
    const { subject } = claims;
    const reason = checkClaims(claims, trust, nowSeconds);
    return reason === null ? { subject } : { subject, reason };
  }

  #claimsOf(jwt: string): Claims | LoginFailure {
    const digest = hash('sha256', jwt, 'base64');
    const claims = this.#cache.get(digest) ?? signedClaims(jwt, this.#keys);
    if (typeof claims === 'string') return claims;
    this.#cache.set(digest, claims);
    if (this.#cache.size > MAX_CACHED) {
      const [oldest] = this.#cache.keys();
      this.#cache.delete(oldest);
    }
    return claims;
  }
}
