/** Describes how applications connect to a cluster. It reads no Secret. */
import { aclNameOf, GENERATED_PASSWORD } from '#api/acl.ts';
import { caConfigMapName, connectionSecretName } from '#api/names.ts';
import { fieldAt, type KubeObject, listAt, numberAt, stringAt } from '#kube/object.ts';
import { tryRead } from '#management/kube.ts';
import { hasGeneratedPassword, isOpenAccess } from '#management/model/access.ts';
import type { Platform } from '#management/platform.ts';
import { type ClientSettings, PASSWORD_VARIABLE, type Snippet, snippetsFor } from './snippets.ts';

export async function describeConnection(
  platform: Platform,
  cluster: KubeObject,
): Promise<{ notes: readonly string[]; snippets: readonly Snippet[] }> {
  const endpoint = fieldAt(cluster, 'status', 'endpoint');
  if (endpoint === undefined) return { notes: ['The cluster has no endpoint yet.'], snippets: [] };
  const usesTls = fieldAt(cluster, 'spec', 'tlsEnabled') !== false;
  const login = await suggestLogin(platform, cluster);
  const settings: ClientSettings = {
    host: stringAt(endpoint, 'address'),
    port: numberAt(endpoint, 'port'),
    clusterMode: fieldAt(cluster, 'spec', 'clusterMode') !== false,
    caFile: usesTls ? platform.caFile(cluster) : '',
    needsCertificate: usesTls && stringAt(cluster, 'spec', 'tls', 'clientAuth') === 'Required',
    user: login.user,
  };
  const notes = platform.kind === 'local' ? [] : kubernetesNotes(cluster, settings);
  notes.push(login.note);
  if (settings.needsCertificate) notes.push("Clients need a certificate from the cluster's CA.");
  return { notes, snippets: snippetsFor(settings) };
}

function kubernetesNotes(cluster: KubeObject, { caFile }: ClientSettings): string[] {
  const { name, namespace = '' } = cluster.metadata;
  const external = fieldAt(cluster, 'status', 'externalEndpoint');
  const outside =
    external === undefined
      ? `From your machine, run: kubectl holdfast connect -n ${namespace} ${name}`
      : `From outside, use host ${stringAt(external, 'address')} and port ${numberAt(external, 'port')}.`;
  return [
    `This code works inside Kubernetes. ${outside}`,
    ...(caFile === ''
      ? []
      : [`Mount the ConfigMap ${caConfigMapName(name)} to provide ${caFile}.`]),
  ];
}

async function suggestLogin(
  { store }: Platform,
  cluster: KubeObject,
): Promise<{ user: string; note: string }> {
  const { namespace = '' } = cluster.metadata;
  const aclName = aclNameOf(cluster);
  if (isOpenAccess(cluster)) return { user: '', note: 'Clients need no user name or password.' };
  const generated = (user: string): { user: string; note: string } => ({
    user,
    note: `Set the environment variable ${PASSWORD_VARIABLE} to the key password of the Secret ${connectionSecretName(cluster.metadata.name, user)}.`,
  });
  if (aclName === GENERATED_PASSWORD) return generated('default');
  const [acl, users] = await Promise.all([
    tryRead('', [], () => store.get('ACL', namespace, aclName)),
    tryRead('', [], () => store.list('User', namespace)),
  ]);
  const found = users?.items.find(
    ({ metadata, spec }) =>
      listAt(acl, 'spec', 'userNames').includes(metadata.name) &&
      stringAt(spec, 'accessString').split(/\s+/).includes('on'),
  );
  if (found === undefined) {
    const note = `Replace USER with a user of the ACL ${aclName}, and set ${PASSWORD_VARIABLE} to its password.`;
    return { user: 'USER', note };
  }
  const user = found.metadata.name;
  if (hasGeneratedPassword(found)) return generated(user);
  const credentials: Readonly<Record<string, string>> = {
    iam: `a login token of the user ${user}`,
    'no-password': `any text, because the user ${user} has no password`,
  };
  const type = stringAt(found, 'spec', 'authenticationMode', 'type');
  const credential = credentials[type] ?? `the password of the user ${user}`;
  return { user, note: `Set the environment variable ${PASSWORD_VARIABLE} to ${credential}.` };
}
