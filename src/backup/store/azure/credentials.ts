/**
 * Chooses the credentials for Azure Blob Storage from environment variables. It never uses the SDK's default chain,
 * which runs other programs and waits for a metadata service.
 */
import type { TokenCredential } from '@azure/identity';
import { StorageSharedKeyCredential } from '@azure/storage-blob';
import type { StoreLocation } from '#protocol/backup/task.ts';
import { StoreError } from '#backup/store/store.ts';

export type AzureLocation = Extract<StoreLocation, { kind: 'azure' }>;

export interface AzureAccess {
  /** The query of each URL, with its `?`; '' for none. */
  readonly query: string;
  readonly credential?: StorageSharedKeyCredential | TokenCredential;
}

const NO_CREDENTIALS =
  'no credentials were found. Set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN (on Kubernetes, in the Secret that ' +
  'secretName names), or use a workload identity, which sets AZURE_CLIENT_ID, AZURE_TENANT_ID and AZURE_FEDERATED_TOKEN_FILE';

/** Throws `Denied` if the environment has no credentials. */
export function azureAccess(
  { account, variablePrefix }: AzureLocation,
  location: string,
): AzureAccess {
  const read = (name: string): string =>
    (process.env[`${variablePrefix ?? ''}${name}`] ?? '').trim();
  const key = read('AZURE_STORAGE_KEY');
  if (key !== '') return { query: '', credential: new StorageSharedKeyCredential(account, key) };
  const signature = read('AZURE_STORAGE_SAS_TOKEN');
  if (signature !== '') return { query: `?${signature.replace(/^\?/, '')}` };
  const identity = {
    clientId: read('AZURE_CLIENT_ID'),
    tenantId: read('AZURE_TENANT_ID'),
    tokenFilePath: read('AZURE_FEDERATED_TOKEN_FILE'),
  };
  if (Object.values(identity).includes('')) {
    throw new StoreError('Denied', `cannot use ${location}: ${NO_CREDENTIALS}`);
  }
  // Instance discovery would contact the public cloud even if AZURE_AUTHORITY_HOST names another one.
  const options = { ...identity, disableInstanceDiscovery: true };
  let loaded: Promise<TokenCredential> | undefined;
  const load = async (): Promise<TokenCredential> =>
    new (await import('@azure/identity')).WorkloadIdentityCredential(options);
  const getToken: TokenCredential['getToken'] = async (scopes, request) =>
    await (await (loaded ??= load())).getToken(scopes, request);
  return { query: '', credential: { getToken } };
}
