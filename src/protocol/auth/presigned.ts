/**
 * Reads the token of MemoryDB's IAM authentication, a presigned URL without its scheme:
 * `<cluster>/?Action=connect&User=<user>&X-Amz-…`. Members hold no AWS secret key and ignore the SigV4 signature. The
 * JWT in `X-Amz-Security-Token` is the only proof; the other checks find misconfigured clients.
 */
import type { LoginFailure } from '#protocol/acl/login.ts';
import { LEEWAY_SECONDS } from './jwt.ts';

const SEPARATOR = '/?';
const MAX_EXPIRES_SECONDS = 900;
const AMZ_DATE = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/;

export interface ExpectedLogin {
  readonly clusterName: string;
  readonly userName: string;
  readonly nowSeconds: number;
}

/** Returns the JWT in a presigned token. Any other token is taken to be a JWT itself. */
export function unwrapToken(
  token: string,
  { clusterName, userName, nowSeconds }: ExpectedLogin,
): { readonly jwt: string } | LoginFailure {
  const at = token.indexOf(SEPARATOR);
  if (at === -1) return { jwt: token };
  const query = new URLSearchParams(token.slice(at + SEPARATOR.length));
  const jwt = query.get('X-Amz-Security-Token');
  const signedAt = secondsOf(query.get('X-Amz-Date') ?? '');
  const expiresAt = signedAt + Math.min(Number(query.get('X-Amz-Expires')), MAX_EXPIRES_SECONDS);
  if (jwt === null || query.get('Action') !== 'connect' || Number.isNaN(expiresAt)) {
    return 'malformed-token';
  }
  if (token.slice(0, at).toLowerCase() !== clusterName) return 'wrong-cluster';
  if (query.get('User') !== userName) return 'wrong-user';
  if (nowSeconds >= expiresAt + LEEWAY_SECONDS) return 'expired';
  return nowSeconds < signedAt - LEEWAY_SECONDS ? 'not-yet-valid' : { jwt };
}

function secondsOf(date: string): number {
  if (!AMZ_DATE.test(date)) return Number.NaN;
  return Date.parse(date.replace(AMZ_DATE, '$1-$2-$3T$4:$5:$6Z')) / 1000;
}
