/**
 * Verifies JSON Web Tokens against known public keys. Only RS256 and ES256 are accepted, each key has one algorithm,
 * and a key or a key URL in a token's header is never used.
 */
import { createPublicKey, type KeyObject, verify } from 'node:crypto';
import type { LoginFailure, TokenTrust } from '#protocol/acl/login.ts';

/** The tolerated difference between the clocks of the issuer and this member. */
export const LEEWAY_SECONDS = 60;
/** A token cannot be revoked, so its lifetime is limited. */
const MAX_LIFETIME_SECONDS = 24 * 3600;
const MIN_RSA_BITS = 2048;
const MAX_RSA_BITS = 8192;
const COMPACT_FORM = /^[\w-]+\.[\w-]+\.[\w-]*$/;

export interface SigningKey {
  readonly id: string | undefined;
  readonly algorithm: 'RS256' | 'ES256';
  readonly key: KeyObject;
}

/** The claims of a token with a valid signature. Times are Unix seconds. */
export interface Claims {
  readonly issuer: unknown;
  readonly audiences: readonly unknown[];
  readonly subject: string;
  readonly issuedAt: number | undefined;
  readonly notBefore: number | undefined;
  readonly expiresAt: number;
}

/** Returns null for a key that is malformed, too weak, or meant for another algorithm or use. */
export function importKey(jwk: TokenTrust['keys'][number]): SigningKey | null {
  try {
    const key = createPublicKey({ key: jwk, format: 'jwk' });
    const { modulusLength = 0, publicExponent = 0n, namedCurve } = key.asymmetricKeyDetails ?? {};
    const isRsa =
      modulusLength >= MIN_RSA_BITS && modulusLength <= MAX_RSA_BITS && publicExponent > 1n;
    if (!isRsa && namedCurve !== 'prime256v1') return null;
    const algorithm = isRsa ? 'RS256' : 'ES256';
    const { kid, alg = algorithm, use = 'sig' } = jwk as Partial<typeof jwk>;
    return alg === algorithm && use === 'sig' ? { id: kid, algorithm, key } : null;
  } catch {
    return null;
  }
}

/** Checks the signature, and parses the claims only if it is valid. */
export function signedClaims(jwt: string, keys: readonly SigningKey[]): Claims | LoginFailure {
  if (!COMPACT_FORM.test(jwt)) return 'malformed-token';
  const [headerPart, claimsPart, signaturePart] = jwt.split('.');
  const header = decodeObject(headerPart);
  // `crit` names extensions that a verifier must understand.
  if (header === null || 'crit' in header) return 'malformed-token';
  const { alg, kid } = header;
  if (alg !== 'RS256' && alg !== 'ES256') return 'wrong-algorithm';
  const named = keys.filter(({ id }) => kid === undefined || id === undefined || id === kid);
  if (named.length === 0) return 'unknown-key';
  const usable = named.filter(({ algorithm }) => algorithm === alg);
  if (usable.length === 0) return 'wrong-algorithm';
  const signed = Buffer.from(`${headerPart}.${claimsPart}`, 'latin1');
  const signature = Buffer.from(signaturePart, 'base64url');
  if (!usable.some(({ key }) => isSignedBy(key, signed, signature))) return 'wrong-signature';
  return decodeClaims(claimsPart) ?? 'malformed-token';
}

/** Returns the first claim that makes the token invalid, or null. */
export function checkClaims(
  claims: Claims,
  { issuer, audience }: Pick<TokenTrust, 'issuer' | 'audience'>,
  nowSeconds: number,
): LoginFailure | null {
  const { expiresAt, issuedAt = nowSeconds, notBefore = issuedAt } = claims;
  if (claims.issuer !== issuer) return 'wrong-issuer';
  if (!claims.audiences.includes(audience)) return 'wrong-audience';
  if (nowSeconds >= expiresAt + LEEWAY_SECONDS) return 'expired';
  if (nowSeconds < Math.max(issuedAt, notBefore) - LEEWAY_SECONDS) return 'not-yet-valid';
  return expiresAt - issuedAt > MAX_LIFETIME_SECONDS + LEEWAY_SECONDS ? 'lifetime-too-long' : null;
}

function isSignedBy(key: KeyObject, signed: Buffer, signature: Buffer): boolean {
  try {
    return verify('sha256', signed, { key, dsaEncoding: 'ieee-p1363' }, signature);
  } catch {
    return false;
  }
}

function decodeClaims(part: string): Claims | null {
  const { iss, aud, sub, iat, nbf, exp } = decodeObject(part) ?? {};
  if (typeof sub !== 'string' || typeof exp !== 'number') return null;
  if (!isOptionalNumber(iat) || !isOptionalNumber(nbf)) return null;
  const audiences: unknown[] = Array.isArray(aud) ? aud : [aud];
  return { issuer: iss, audiences, subject: sub, issuedAt: iat, notBefore: nbf, expiresAt: exp };
}

function isOptionalNumber(value: unknown): value is number | undefined {
  return value === undefined || typeof value === 'number';
}

function decodeObject(part: string): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, 'base64url').toString());
    return typeof value === 'object' ? (value as Record<string, unknown> | null) : null;
  } catch {
    return null;
  }
}
