/** Verifies AWS Signature Version 4 by signing the request again over the headers that the client signed. */
import { hash, timingSafeEqual } from 'node:crypto';
import { Sha256 } from '@smithy/core/checksum';
import { SignatureV4 } from '@smithy/signature-v4';
import { Fault } from '#gateway/protocol/fault.ts';
import type { HttpRequest } from '#gateway/protocol/route.ts';
import type { AccessKey, Caller } from './identity.ts';

const MAX_SKEW_MS = 15 * 60_000;
const AUTHORIZATION =
  /^AWS4-HMAC-SHA256 Credential=([-\w]{1,128})\/\d{8}\/([-a-z0-9]{1,63})\/([-a-z0-9]{1,63})\/aws4_request, ?SignedHeaders=([-;\w]+), ?Signature=([0-9a-f]{64})$/;
/** These headers must be signed if they are present. An unsigned target could turn a read into a deletion. */
const MUST_BE_SIGNED = ['host', 'x-amz-date', 'x-amz-target'];

export interface Signer {
  readonly caller: Caller;
  readonly region: string;
}

/** Returns the identity that signed the request for `service`, or throws a {@link Fault}. */
export async function verifySignature(
  request: HttpRequest,
  service: string,
  findKey: (id: string, sessionToken: string) => AccessKey | null,
  nowMs: number,
): Promise<Signer> {
  const { method, path, headers, body } = request;
  if (headers['authorization'] === undefined) {
    throw new Fault('MissingAuthenticationTokenException', 'the request is not signed', 403);
  }
  const match = AUTHORIZATION.exec(headers['authorization']);
  if (match === null) throw incomplete('the Authorization header is not a SigV4 signature');
  const [, accessKeyId, region, signedService, headerList, signature] = match;
  const signed = new Set(headerList.split(';'));
  const unsigned = MUST_BE_SIGNED.find((name) => headers[name] !== undefined && !signed.has(name));
  if (unsigned !== undefined) throw incomplete(`the signature must cover the header ${unsigned}`);
  if (signedService !== service) throw invalid(`the signature must be for the service ${service}`);
  const signingDate = checkDate(headers['x-amz-date'] ?? '', nowMs);
  // The signer would use this header instead of hashing the body.
  const claimedHash = headers['x-amz-content-sha256'];
  if (claimedHash !== undefined && claimedHash !== hash('sha256', body)) {
    throw invalid('x-amz-content-sha256 does not match the request body');
  }
  const key = findKey(accessKeyId, headers['x-amz-security-token'] ?? '');
  if (key === null) {
    const message = 'the access key or the session token is not known to this Holdfast gateway';
    throw new Fault('UnrecognizedClientException', message, 403);
  }
  const credentials = { accessKeyId, secretAccessKey: key.secret };
  const options = { credentials, region, service, sha256: Sha256, applyChecksum: false };
  const covered = Object.entries(headers).flatMap(([name, value = '']) =>
    signed.has(name) ? [[name, value] as const] : [],
  );
  const expected = await new SignatureV4(options).sign(
    { method, path, body, protocol: 'https:', hostname: '', headers: Object.fromEntries(covered) },
    { signingDate, signableHeaders: signed },
  );
  const expectedSignature = expected.headers['authorization'].slice(-signature.length);
  if (!timingSafeEqual(Buffer.from(expectedSignature), Buffer.from(signature))) {
    throw invalid(
      'the signature does not match: check the secret access key, and that no proxy changes the host or the path',
    );
  }
  return { caller: key.caller, region };
}

function checkDate(text: string, nowMs: number): Date {
  const iso = text.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/, '$1-$2-$3T$4:$5:$6Z');
  const date = new Date(iso);
  if (iso === text || Number.isNaN(date.getTime())) {
    throw incomplete('X-Amz-Date must be a time such as 20260131T120000Z');
  }
  if (Math.abs(nowMs - date.getTime()) <= MAX_SKEW_MS) return date;
  throw invalid(
    `Signature expired: ${iso} is more than 15 minutes from the gateway's time, ${new Date(nowMs).toISOString()}`,
  );
}

function incomplete(message: string): Fault {
  return new Fault('IncompleteSignatureException', message);
}

function invalid(message: string): Fault {
  return new Fault('InvalidSignatureException', message, 403);
}
