/**
 * Issues temporary credentials without storing them. The session token names the caller and the expiry time, and the
 * secret key is its HMAC. A changed token therefore has another secret key, and its requests fail the signature check.
 */
import { createHmac, randomBytes } from 'node:crypto';
import { Fault } from '#gateway/protocol/fault.ts';
import { type AccessKey, type Caller, callerOf, subjectOf } from './identity.ts';

export interface SessionCredentials {
  readonly AccessKeyId: string;
  readonly SecretAccessKey: string;
  readonly SessionToken: string;
  readonly Expiration: Date;
}

export function issueSession(key: string, caller: Caller, expiresMs: number): SessionCredentials {
  const id = `ASIA${randomBytes(8).toString('hex').toUpperCase()}`;
  const token = Buffer.from(`${id} ${expiresMs} ${subjectOf(caller)}`).toString('base64url');
  return {
    AccessKeyId: id,
    SecretAccessKey: secretOf(key, token),
    SessionToken: token,
    Expiration: new Date(expiresMs),
  };
}

/** Returns the access key that the token claims. Only a valid signature with its secret proves the claim. */
export function sessionKey(
  key: string,
  id: string,
  token: string,
  nowMs: number,
): AccessKey | null {
  const [tokenId, expiresMs, subject = ''] = Buffer.from(token, 'base64url').toString().split(' ');
  const caller = callerOf(subject);
  if (tokenId !== id || caller === null) return null;
  if (nowMs < Number(expiresMs)) return { caller, secret: secretOf(key, token) };
  throw new Fault('ExpiredTokenException', 'the session has expired: assume the role again', 403);
}

function secretOf(key: string, token: string): string {
  return createHmac('sha256', key).update(token).digest('base64url');
}
