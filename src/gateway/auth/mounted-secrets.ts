/**
 * Reads the gateway's Secrets from their volumes, so that it needs no permission to read Secrets. The layout is
 * `tls/tls.{crt,key}`, `session/session-key` and `keys/NAMESPACE/SERVICEACCOUNT/AWS_{ACCESS_KEY_ID,SECRET_ACCESS_KEY}`.
 */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AccessKey } from './identity.ts';

const MIN_SECRET_LENGTH = 32;

export interface MountedSecrets {
  readonly tls: { readonly cert: string; readonly key: string };
  readonly sessionSecret: string;
  readonly accessKeys: ReadonlyMap<string, AccessKey>;
  /** A message for each access key that is ignored. */
  readonly warnings: readonly string[];
}

/** Throws if the certificate or the session key is missing. */
export function readSecrets(directory: string): MountedSecrets {
  const read = (path: string): string => readFileSync(join(directory, path), 'latin1').trim();
  const sessionSecret = read('session/session-key');
  if (sessionSecret.length < MIN_SECRET_LENGTH) {
    throw new Error(`session-key must have at least ${MIN_SECRET_LENGTH} characters`);
  }
  const candidates = globSync('keys/*/*', { cwd: directory }).map((folder) => {
    const [, namespace, serviceAccount] = folder.split('/');
    const [id, secret] = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'].map((name) =>
      existsSync(join(directory, folder, name)) ? read(join(folder, name)) : '',
    );
    return { id, secret, caller: { namespace, serviceAccount } };
  });
  const accessKeys = new Map<string, AccessKey>();
  const warnings: string[] = [];
  for (const { id, secret, caller } of candidates) {
    const isUnique = candidates.filter((other) => other.id === id).length === 1;
    if (isUnique && /^[-\w]{1,128}$/.test(id) && secret.length >= MIN_SECRET_LENGTH) {
      accessKeys.set(id, { secret, caller });
    } else {
      warnings.push(
        `${caller.namespace}/${caller.serviceAccount} has no access key: its Secret needs a unique AWS_ACCESS_KEY_ID ` +
          `of letters and digits, and an AWS_SECRET_ACCESS_KEY of at least ${MIN_SECRET_LENGTH} characters`,
      );
    }
  }
  const tls = { cert: read('tls/tls.crt'), key: read('tls/tls.key') };
  return { tls, sessionSecret, accessKeys, warnings };
}
