/**
 * Provides the API server access of a pod from its ServiceAccount volume. It replaces client-node's KubeConfig in the
 * gateway, because loading that package takes 66 MiB.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ServerAccess } from './client.ts';

export const SERVICE_ACCOUNT_DIRECTORY = '/var/run/secrets/kubernetes.io/serviceaccount';

/** The files are read for each request, because the kubelet renews them. */
export function inClusterAccess(host: string, port: string, directory: string): ServerAccess {
  const server = `https://${host.includes(':') ? `[${host}]` : host}:${port}`;
  return {
    getCurrentCluster: () => ({ name: 'in-cluster', server, skipTLSVerify: false }),
    async applyToHTTPSOptions(options): Promise<void> {
      const token = await readFile(join(directory, 'token'), 'utf8');
      options.ca = await readFile(join(directory, 'ca.crt'), 'utf8');
      options.headers = { authorization: `Bearer ${token.trim()}` };
    },
  };
}
