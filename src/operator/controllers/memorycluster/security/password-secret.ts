/**
 * Reads and writes the Secret with a cluster's generated passwords. Applications depend on those passwords, so they are
 * recovered from the connection Secrets if this Secret is lost, and are kept after a restore of the namespace.
 */
import { randomBytes } from 'node:crypto';
import * as v from 'valibot';
import { connectionSecretName, passwordsSecretName } from '#api/names.ts';
import { isAbandoned, ownedBy } from '#kube/apply.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { GeneratedPassword } from '#operator/controllers/memorycluster/observed.ts';
import { OWN_SECRET_MS, REFERENCED_SECRET_MS, secretText } from '#operator/controllers/secrets.ts';
import { hasGeneratedPassword } from '#control/access/requested-user.ts';
import { type ClusterContext, type Manifest, ownedMetadata } from '#control/resources/manifest.ts';
import type { ObservedAcl } from '#control/topology/settings.ts';

const KEY = 'passwords.json';
const PASSWORD_BYTES = 24;

/** Hexadecimal digits need no escaping in a URI or a shell. */
const password = v.pipe(v.string(), v.hexadecimal(), v.length(2 * PASSWORD_BYTES));
const content = v.pipe(
  v.string(),
  v.parseJson(),
  v.array(
    v.object({
      user: v.string(),
      uid: v.string(),
      current: password,
      next: v.exactOptional(password),
      previous: v.exactOptional(password),
      token: v.exactOptional(v.string()),
    }),
  ),
);

/** Generates each password that is ''. */
export function passwordsSecret(
  context: ClusterContext,
  passwords: readonly GeneratedPassword[],
): Manifest {
  const generate = (): string => randomBytes(PASSWORD_BYTES).toString('hex');
  const filled = passwords.map((one) => ({
    ...one,
    current: one.current || generate(),
    ...(one.next === '' && { next: generate() }),
  }));
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: ownedMetadata(context, passwordsSecretName(context.name)),
    type: 'Opaque',
    data: { [KEY]: Buffer.from(JSON.stringify(filled)).toString('base64') },
  };
}

export async function readPasswords(
  { secrets }: Pick<ControllerEnv, 'secrets'>,
  cluster: KubeObject,
  acl: ObservedAcl,
): Promise<readonly GeneratedPassword[]> {
  const { name, namespace = '', uid = '' } = cluster.metadata;
  const users =
    acl.state === 'open' ? [] : acl.users.filter(({ setting }) => hasGeneratedPassword(setting));
  // The absence of the Secret is cached only if no password could be generated because of it.
  const missingMs = users.length === 0 ? OWN_SECRET_MS : 0;
  const read = async (secretName: string): Promise<KubeObject | null> => {
    const owned = await secrets.readOwned(namespace, secretName, uid, missingMs);
    const secret =
      owned ?? (await secrets.read(namespace, secretName, REFERENCED_SECRET_MS, OWN_SECRET_MS));
    return owned ?? (secret !== null && isAbandoned(secret, name) ? secret : null);
  };
  const secret = await read(passwordsSecretName(name));
  const stored = v.safeParse(content, secretText(secret, KEY));
  if (secret !== null && stored.success)
    return ownedBy(uid)(secret) ? stored.output : stored.output.map((one) => ({ ...one, uid: '' }));
  const recovered: GeneratedPassword[] = [];
  for (const { name: user } of users) {
    const current = secretText(await read(connectionSecretName(name, user)), 'password');
    if (v.is(password, current)) recovered.push({ user, uid: '', current });
  }
  return recovered;
}
