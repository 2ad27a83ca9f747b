/** Issues tokens in the form of Kubernetes' ServiceAccount tokens, for tests and benchmarks. */
import { generateKeyPairSync, type KeyObject, randomUUID, sign } from 'node:crypto';
import type { TokenTrust } from '#protocol/acl/login.ts';

export const SUBJECT = 'system:serviceaccount:default:app';

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

export class TestIssuer {
  readonly trust: TokenTrust;
  readonly #header: { readonly alg: string; readonly kid: string };
  readonly #key: KeyObject;

  constructor(alg: 'RS256' | 'ES256', clusterName = 'shop') {
    const { privateKey, publicKey } =
      alg === 'RS256'
        ? generateKeyPairSync('rsa', { modulusLength: 2048 })
        : generateKeyPairSync('ec', { namedCurve: 'P-256' });
    this.#key = privateKey;
    this.#header = { alg, kid: randomUUID() };
    const jwk = publicKey.export({ format: 'jwk' }) as Record<string, string>;
    this.trust = {
      issuer: 'https://kubernetes.default.svc.cluster.local',
      audience: `holdfast.dev/default/${clusterName}`,
      clusterName,
      keys: [{ ...jwk, ...this.#header, use: 'sig' }],
    };
  }

  /** Returns a new token for {@link SUBJECT} that is valid for an hour. The arguments override its fields. */
  token(claims: object = {}, header: object = {}): string {
    const now = Math.floor(Date.now() / 1000);
    const owner = { name: 'app', uid: randomUUID() };
    const usual = {
      iss: this.trust.issuer,
      aud: [this.trust.audience],
      sub: SUBJECT,
      iat: now,
      nbf: now,
      exp: now + 3600,
      jti: randomUUID(),
      'kubernetes.io': { namespace: 'default', pod: owner, serviceaccount: owner },
    };
    const signed = `${encode({ ...this.#header, ...header })}.${encode({ ...usual, ...claims })}`;
    const key = { key: this.#key, dsaEncoding: 'ieee-p1363' } as const;
    return `${signed}.${sign('sha256', Buffer.from(signed), key).toString('base64url')}`;
  }
}
