/**
 * Deletes the password Secrets that the AWS gateway created for a User and then replaced. The operator cannot list
 * Secrets, so `status.gatewaySecrets` records those that the User has referenced. A Secret that is about to be
 * referenced is not in that list. One that the operator never saw referenced is garbage-collected with the User.
 */
import type { User } from '#api/kinds.ts';
import { ANNOTATIONS, MANAGED_BY_GATEWAY } from '#api/names.ts';
import { errorMessage } from '#kube/errors.ts';
import { type KubeObject, listAt, stringAt } from '#kube/object.ts';
import { type ControllerEnv, INDEX } from '#operator/controllers/context.ts';
import { REFERENCED_SECRET_MS } from '#operator/controllers/secrets.ts';

/** The limit of the status schema. */
const MAX_RECORDED = 20;

/** Deletes the replaced Secrets, and returns the new value of `status.gatewaySecrets`. */
export async function cleanUpGatewaySecrets(
  env: ControllerEnv,
  user: User,
): Promise<readonly string[]> {
  const { namespace = '' } = user.metadata;
  const referenced = secretNames(user);
  const recorded: string[] = [];
  for (const name of referenced) {
    if (isGatewaySecret(await env.secrets.read(namespace, name, REFERENCED_SECRET_MS), user))
      recorded.push(name);
  }
  for (const name of user.status?.gatewaySecrets ?? []) {
    if (!referenced.has(name) && !(await release(env, user, name))) recorded.push(name);
  }
  return recorded.slice(0, MAX_RECORDED);
}

/** Deletes the Secret if it still belongs to the gateway. Returns false if a later reconcile must try again. */
async function release(
  { caches, client, secrets, log }: ControllerEnv,
  user: User,
  name: string,
): Promise<boolean> {
  const { namespace = '' } = user.metadata;
  try {
    const secret = await secrets.read(namespace, name, 0);
    if (caches.User.by(INDEX.namespace, namespace).some((one) => secretNames(one).has(name)))
      return false;
    if (isGatewaySecret(secret, user))
      await client.delete('Secret', namespace, name, secret?.metadata.uid);
    secrets.forget(namespace, name);
    return true;
  } catch (error) {
    log.warn(
      { namespace, name, error: errorMessage(error) },
      'cannot delete a replaced password Secret',
    );
    return false;
  }
}

function secretNames(user: User | KubeObject): ReadonlySet<string> {
  const passwords = listAt(user, 'spec', 'authenticationMode', 'passwords');
  return new Set(passwords.map((password) => stringAt(password, 'name')));
}

function isGatewaySecret(secret: KubeObject | null, { metadata }: User): boolean {
  const { annotations = {}, ownerReferences = [] } = secret?.metadata ?? {};
  return (
    annotations[ANNOTATIONS.managedBy] === MANAGED_BY_GATEWAY &&
    ownerReferences.some(({ uid }) => uid === metadata.uid)
  );
}
