/**
 * Reads the public keys of ServiceAccount tokens, once a minute while a cluster has a token user, and checks them with
 * a real token. The keys come from the API server and from the issuer, because some platforms sign with keys that only
 * the issuer publishes. A source that fails keeps its previous keys. The keys are normalized, because any difference in
 * them causes a new settings revision.
 */
import { readFile } from 'node:fs/promises';
import type { Settings, TokenTrust } from '#protocol/admin/wire.ts';
import type { KubeClient } from '#kube/client.ts';
import { errorMessage } from '#kube/errors.ts';
import { listAt, stringAt } from '#kube/object.ts';
import { importKey } from '#protocol/auth/jwt.ts';
import { TokenVerifier } from '#protocol/auth/token-verifier.ts';
import type { ObservedTokenKeys } from '#operator/controllers/memorycluster/observed.ts';
import { desiredUsers, hasTokenUser, type ObservedAcl } from '#control/topology/settings.ts';
import { DISCOVERY_PATH, discoverKeySet, downloadJson } from './issuer-keys.ts';

/** The audience of the operator's test token. Neither the API server nor a member accepts it. */
export const TEST_AUDIENCE = 'holdfast.dev/token-test';

const KEYS_PATH = '/openid/v1/jwks';
/** The default issuer is the API server itself. */
const API_SERVER_ISSUER = /^https:\/\/kubernetes\.default(\.svc\b|\/?$)/;
const REFRESH_MS = 60_000;
const RETRY_MS = 10_000;
/** Reconciles wait for a read only if the last result is older than this. */
const MAX_AGE_MS = 300_000;
const DEADLINE_MS = 3000;
/** The limit of the members' admin API. */
const MAX_KEYS = 100;
const PUBLIC_FIELDS = ['kid', 'kty', 'alg', 'use', 'n', 'e', 'crv', 'x', 'y'];
const NO_KEYS: ObservedTokenKeys = { signer: null, error: '' };

type Keys = TokenTrust['keys'];
type Signer = NonNullable<ObservedTokenKeys['signer']>;

/** The operator's `--token-*` flags. An empty string means unset. */
export interface TokenOptions {
  /** Replaces the issuer that the API server reports. */
  readonly issuer?: string;
  /** Replaces the issuer's discovery document. */
  readonly jwksUrl?: string;
  /** A key set that replaces all requests to the issuer. */
  readonly jwks?: object | undefined;
  /** A file with a current token for {@link TEST_AUDIENCE}. */
  readonly testFile?: string;
}

interface TestToken {
  readonly bytes: Uint8Array;
  readonly wallMs: number;
}

interface Reading {
  readonly observed: ObservedTokenKeys;
  readonly token: TestToken | null;
  readonly atMs: number;
}

export class TokenKeyReader {
  readonly #client: Pick<KubeClient, 'request'>;
  readonly #options: TokenOptions;
  readonly #nowMs: () => number;
  #issuer = '';
  /** The last keys of each source of {@link #issuer}. */
  readonly #keys = new Map<string, Keys>();
  #last: Reading | null = null;
  #pending: Promise<Reading> | null = null;

  constructor(
    client: Pick<KubeClient, 'request'>,
    options: TokenOptions = {},
    nowMs: () => number = () => performance.now(),
  ) {
    this.#client = client;
    this.#options = options;
    this.#nowMs = nowMs;
  }

  /** Returns the keys if one of a cluster's users needs them. Never rejects. */
  async observe(acl: ObservedAcl, kept: Settings | null): Promise<ObservedTokenKeys> {
    if (!hasTokenUser(desiredUsers(acl, kept))) return NO_KEYS;
    const { observed, token } = await this.#latest();
    const stored = kept?.tokenTrust;
    const isIncomplete = observed.error !== '' && observed.refusal !== '';
    if (stored === undefined || !isIncomplete) return observed;
    // After a restart of the operator, only the settings have the keys of the source that fails.
    return { signer: null, error: observed.error, ...testKeys(stored, token) };
  }

  async #latest(): Promise<Reading> {
    const last = this.#last;
    if (last === null) return this.#refresh();
    const ageMs = this.#nowMs() - last.atMs;
    if (ageMs >= MAX_AGE_MS) return this.#refresh();
    const isFailing = last.observed.error !== '' || Boolean(last.observed.refusal);
    if (ageMs >= (isFailing ? RETRY_MS : REFRESH_MS)) void this.#refresh();
    return last;
  }

  #refresh(): Promise<Reading> {
    this.#pending ??= this.#read().then((reading) => {
      this.#last = reading;
      this.#pending = null;
      return reading;
    });
    return this.#pending;
  }

  async #read(): Promise<Reading> {
    const token = await readFile(this.#options.testFile ?? '').then(
      (bytes) => ({ bytes, wallMs: Date.now() }),
      () => null,
    );
    const { current, errors } = await this.#readSources();
    const issuer = this.#issuer;
    const keys = merged([...this.#keys.values()].flat());
    const signer = keys.length === 0 ? null : { issuer, keys };
    // A source may fail if the other one has the key that Kubernetes signs with.
    const isCurrent = testKeys({ issuer, keys: current }, token).refusal === '';
    const error = isCurrent ? '' : errors.join('; ');
    const observed = { signer, error, ...testKeys({ issuer, keys }, token) };
    return { observed, token, atMs: this.#nowMs() };
  }

  /** Updates the issuer and the keys. Returns the keys that were read just now. */
  async #readSources(): Promise<{ readonly current: Keys; readonly errors: readonly string[] }> {
    const errors: string[] = [];
    try {
      const issuer = this.#options.issuer || (await this.#reportedIssuer());
      if (issuer !== this.#issuer) this.#keys.clear();
      this.#issuer = issuer;
    } catch (error) {
      return { current: [], errors: [`API server: ${errorMessage(error)}`] };
    }
    const sources = [
      ['API server', () => this.#get(KEYS_PATH, 'application/jwk-set+json')],
      ['issuer', () => this.#issuerKeySet()],
    ] as const;
    const current: Keys[] = [];
    for (const [source, read] of sources) {
      try {
        const keySet = await read();
        const keys = keySet === undefined ? [] : publicKeys(keySet);
        this.#keys.set(source, keys);
        current.push(keys);
      } catch (error) {
        errors.push(`${source}: ${errorMessage(error)}`);
      }
    }
    return { current: current.flat(), errors };
  }

  async #reportedIssuer(): Promise<string> {
    const issuer = stringAt(await this.#get(DISCOVERY_PATH, 'application/json'), 'issuer');
    if (issuer === '') throw new Error(`${DISCOVERY_PATH} has no issuer`);
    return issuer;
  }

  #get(path: string, accept: string): Promise<unknown> {
    return this.#client.request({ method: 'GET', path, accept, deadlineMs: DEADLINE_MS });
  }

  /** Returns undefined if only the API server has keys. */
  async #issuerKeySet(): Promise<unknown> {
    const { jwks, jwksUrl = '' } = this.#options;
    if (jwks !== undefined) return listAt(jwks, 'keys').length === 0 ? undefined : jwks;
    const signal = AbortSignal.timeout(DEADLINE_MS);
    if (jwksUrl !== '') return downloadJson(jwksUrl, signal);
    return API_SERVER_ISSUER.test(this.#issuer) ? undefined : discoverKeySet(this.#issuer, signal);
  }
}

/** Verifies the test token as a member would. */
function testKeys(signer: Signer, token: TestToken | null): Pick<ObservedTokenKeys, 'refusal'> {
  if (token === null) return {};
  const verifier = new TokenVerifier({ warn: () => undefined });
  verifier.trust({ ...signer, audience: TEST_AUDIENCE, clusterName: '' });
  return { refusal: verifier.verify(token.bytes, '', token.wallMs).reason ?? '' };
}

/** Returns the keys that members can use. Throws if there are none or too many. */
function publicKeys(keySet: unknown): Keys {
  const keys = listAt(keySet, 'keys')
    .map((key) => {
      const fields = PUBLIC_FIELDS.map((name) => [name, stringAt(key, name)] as const);
      return Object.fromEntries(fields.filter(([, value]) => value !== ''));
    })
    .filter((key) => importKey(key) !== null);
  if (keys.length === 0 || keys.length > MAX_KEYS) {
    throw new Error(
      `the key set has ${keys.length} RS256 or ES256 keys; 1 to ${MAX_KEYS} are supported`,
    );
  }
  return keys;
}

/** Returns the first distinct keys, sorted. */
function merged(keys: Keys): Keys {
  const distinct = [...new Map(keys.map((key) => [JSON.stringify(key), key]))].slice(0, MAX_KEYS);
  return distinct.toSorted(([one], [other]) => (one < other ? -1 : 1)).map(([, key]) => key);
}
