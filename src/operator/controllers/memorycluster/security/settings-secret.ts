/**
 * Stores a cluster's current settings (users and parameters) in the Secret `<cluster>-settings`. It is a Secret because
 * it contains password digests. Losing it is harmless: the next revision starts above the one that the members report.
 */
import type { Settings } from '#protocol/admin/wire.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { secretText } from '#operator/controllers/secrets.ts';
import { ownedMetadata } from '#control/resources/manifest.ts';
import type { ClusterContext, Manifest } from '#control/resources/manifest.ts';

const KEY = 'settings.json';

export function settingsSecretName(cluster: string): string {
  return `${cluster}-settings`;
}

export function settingsSecret(context: ClusterContext, settings: Settings): Manifest {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: ownedMetadata(context, settingsSecretName(context.name)),
    type: 'Opaque',
    data: { [KEY]: Buffer.from(JSON.stringify(settings)).toString('base64') },
  };
}

/** Returns null if the Secret is missing or cannot be parsed. */
export async function readSettings(
  env: ControllerEnv,
  namespace: string,
  cluster: string,
  ownerUid: string,
): Promise<Settings | null> {
  const secret = await env.secrets.readOwned(namespace, settingsSecretName(cluster), ownerUid);
  const text = secretText(secret, KEY);
  if (text === '') return null;
  try {
    const settings = JSON.parse(text) as Settings;
    return Number.isSafeInteger(settings.revision) && Array.isArray(settings.users)
      ? settings
      : null;
  } catch {
    return null;
  }
}
