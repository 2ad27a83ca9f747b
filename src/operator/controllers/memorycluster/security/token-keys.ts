/**
 * Reads the issuer and the public keys of ServiceAccount tokens from the API server, once a minute while a cluster has
 * a token user. A failed read keeps the previous keys. The keys are normalized, because any difference in them causes
 * a new settings revision.
 */
import type { Settings, TokenTrust } from '#admin-client/wire.ts';
import type { KubeClient } from '#kube/client.ts';
import { errorMessage } from '#kube/errors.ts';
import { listAt, stringAt } from '#kube/object.ts';
import type { ObservedTokenKeys } from '#operator/controllers/memorycluster/observed.ts';
import { desiredUsers, hasTokenUser, type ObservedAcl } from '#operator/topology/settings.ts';

const DISCOVERY_PATH = '/.well-known/openid-configuration';
/** The discovery document's `jwks_uri` is not followed: it may be a public URL that the operator cannot reach. */
const KEYS_PATH = '/openid/v1/jwks';
const REFRESH_MS = 60_000;
const RETRY_MS = 10_000;
/** Short, because reconciles wait for the read. */
const DEADLINE_MS = 3000;
/** The limit of the members' admin API. */
const MAX_KEYS = 100;
const PUBLIC_FIELDS = ['kid', 'kty', 'alg', 'use', 'n', 'e', 'crv', 'x', 'y'];
const NO_KEYS: ObservedTokenKeys = { signer: null, error: '' };

export class TokenKeyReader {
  readonly #client: Pick<KubeClient, 'request'>;
  readonly #nowMs: () => number;
  #signer: ObservedTokenKeys['signer'] = null;
  #lastRead = Promise.resolve(NO_KEYS);
  #nextReadMs = 0;

  constructor(client: Pick<KubeClient, 'request'>, nowMs: () => number = () => performance.now()) {
    this.#client = client;
    this.#nowMs = nowMs;
  }

  /** Returns the keys if one of a cluster's users needs them. Never rejects. */
  async observe(acl: ObservedAcl, kept: Settings | null): Promise<ObservedTokenKeys> {
    if (!hasTokenUser(desiredUsers(acl, kept))) return NO_KEYS;
    if (this.#nowMs() >= this.#nextReadMs) {
      this.#nextReadMs = this.#nowMs() + REFRESH_MS;
      this.#lastRead = this.#read();
    }
    return this.#lastRead;
  }

  async #read(): Promise<ObservedTokenKeys> {
    const get = (path: string, accept: string): Promise<unknown> =>
      this.#client.request({ method: 'GET', path, accept, deadlineMs: DEADLINE_MS });
    try {
      const issuer = stringAt(await get(DISCOVERY_PATH, 'application/json'), 'issuer');
      if (issuer === '') throw new Error(`${DISCOVERY_PATH} has no issuer`);
      this.#signer = { issuer, keys: publicKeys(await get(KEYS_PATH, 'application/jwk-set+json')) };
      return { signer: this.#signer, error: '' };
    } catch (error) {
      this.#nextReadMs = this.#nowMs() + RETRY_MS;
      return { signer: this.#signer, error: errorMessage(error) };
    }
  }
}

/** Returns the keys for RS256 and ES256, sorted. Throws if there are none or too many. */
function publicKeys(keySet: unknown): TokenTrust['keys'] {
  const keys = listAt(keySet, 'keys')
    .filter((key) => stringAt(key, 'kty') === 'RSA' || stringAt(key, 'crv') === 'P-256')
    .map((key) => {
      const fields = PUBLIC_FIELDS.map((name) => [name, stringAt(key, name)] as const);
      return Object.fromEntries(fields.filter(([, value]) => value !== ''));
    });
  if (keys.length === 0 || keys.length > MAX_KEYS) {
    throw new Error(
      `${KEYS_PATH} has ${keys.length} RSA or P-256 keys; 1 to ${MAX_KEYS} are supported`,
    );
  }
  return keys.toSorted((one, other) => (JSON.stringify(one) < JSON.stringify(other) ? -1 : 1));
}
