/**
 * Issues the login tokens of local mode, as the API server issues ServiceAccount tokens on Kubernetes. They are JWTs
 * that are signed with ES256. The key is created in the data folder at its first use.
 */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign,
  verify,
} from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import type { TokenTrust } from '#protocol/admin/wire.ts';
import { tokenAudience } from '#api/names.ts';
import { createFile, DamagedFileError, sharedFiles } from './files.ts';

const ISSUER = 'holdfast.dev/local';
/** Members reject a token with a longer lifetime. */
export const MAX_TOKEN_SECONDS = 86_400;

interface Claims {
  readonly sub: string;
  readonly aud: readonly string[];
  readonly exp: number;
}

export class TokenIssuer {
  readonly #path: string;
  #key: KeyObject | null = null;

  /** @param directory the data folder */
  constructor(directory: string) {
    this.#path = sharedFiles(directory).tokenKey;
  }

  /** Returns the values with which the members of a cluster verify tokens. */
  trustFor({ name, namespace }: { readonly name: string; readonly namespace: string }): TokenTrust {
    const audience = tokenAudience(namespace, name);
    return { issuer: ISSUER, audience, clusterName: name, keys: [this.#publicKey()] };
  }

  issue(subject: string, audience: string, lifetimeSeconds: number): string {
    const now = Math.floor(Date.now() / 1000);
    const { alg, kid } = this.#publicKey();
    const claims: Claims = { sub: subject, aud: [audience], exp: now + lifetimeSeconds };
    const signed = `${encode({ alg, kid })}.${encode({ ...claims, iss: ISSUER, iat: now, nbf: now })}`;
    return `${signed}.${sign('sha256', Buffer.from(signed), this.#signer()).toString('base64url')}`;
  }

  /** Returns the subject of an unexpired token that this issuer signed for `audience`, and otherwise null. */
  verify(token: string, audience: string): string | null {
    const parts = token.trim().split('.');
    if (parts.length !== 3) return null;
    const [header, payload, signature] = parts;
    const signed = Buffer.from(`${header}.${payload}`);
    if (!verify('sha256', signed, this.#signer(), Buffer.from(signature, 'base64url'))) return null;
    const { sub, aud, exp } = JSON.parse(Buffer.from(payload, 'base64url').toString()) as Claims;
    return aud.includes(audience) && Date.now() < exp * 1000 ? sub : null;
  }

  #publicKey() {
    const { x = '', y = '' } = createPublicKey(this.#signer().key).export({ format: 'jwk' });
    const kid = createHash('sha256').update(x).update(y).digest('base64url');
    return { kty: 'EC', crv: 'P-256', alg: 'ES256', use: 'sig', kid, x, y };
  }

  #signer() {
    this.#key ??= loadKey(this.#path);
    return { key: this.#key, dsaEncoding: 'ieee-p1363' } as const;
  }
}

function loadKey(path: string): KeyObject {
  if (!existsSync(path)) {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    // If two processes create the key, both use the first one.
    createFile(path, privateKey.export({ type: 'pkcs8', format: 'pem' }), 0o600);
  }
  const pem = readFileSync(path);
  try {
    return createPrivateKey(pem);
  } catch (cause) {
    throw new DamagedFileError(path, cause);
  }
}

function encode(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url');
}
