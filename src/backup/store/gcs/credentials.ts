/** Chooses the credentials for Google Cloud Storage from environment variables. */
import {
  type AnyAuthClient,
  GoogleAuth,
  IdentityPoolClient,
  type IdentityPoolClientOptions,
  JWT,
  type JWTInput,
  PassThroughClient,
} from 'google-auth-library';
import type { StoreLocation } from '#protocol/backup/task.ts';
import { REQUEST_MS } from '#backup/store/requests.ts';
import { StoreError } from '#backup/store/store.ts';

export type GcsLocation = Extract<StoreLocation, { kind: 'gcs' }>;

/** Object requests need no project. Without an ID, the SDK would ask gcloud and the metadata server for one. */
export const NO_PROJECT = '-';
const SCOPES = ['https://www.googleapis.com/auth/devstorage.read_write'];
const VARIABLE = 'GOOGLE_CREDENTIALS';

/**
 * Uses the JSON in GOOGLE_CREDENTIALS, or else Application Default Credentials, which include the workload identity of
 * GKE. An `http://` endpoint is an emulator, and never receives the default credentials.
 */
export function googleAuth(
  { serviceUrl, variablePrefix }: GcsLocation,
  location: string,
): GoogleAuth {
  const clientOptions = { transporterOptions: { timeout: REQUEST_MS } };
  const options = { projectId: NO_PROJECT, scopes: SCOPES, clientOptions };
  const json = process.env[`${variablePrefix ?? ''}${VARIABLE}`];
  if (json === undefined) {
    if (!serviceUrl.startsWith('http://')) return new GoogleAuth(options);
    return new GoogleAuth({ ...options, authClient: new PassThroughClient(clientOptions) });
  }
  const authClient = clientOf(json, clientOptions);
  if (authClient !== null) return new GoogleAuth({ ...options, authClient });
  const why = `${VARIABLE} must contain the JSON of a service account key or of an external account with a token file or URL`;
  throw new StoreError('Denied', `cannot use ${location}: ${why}`);
}

/** Returns null for invalid credentials. The parser's error is dropped, because it may quote the private key. */
function clientOf(json: string, options: object): AnyAuthClient | null {
  try {
    const parsed = JSON.parse(json) as JWTInput;
    if (parsed.type === 'external_account') {
      return new IdentityPoolClient({ ...parsed, ...options } as IdentityPoolClientOptions);
    }
    if (parsed.type !== 'service_account') return null;
    const client = new JWT({ ...options, scopes: SCOPES });
    client.fromJSON(parsed);
    return client;
  } catch {
    return null;
  }
}
