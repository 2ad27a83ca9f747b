/**
 * Reads a User and the passwords that it references. Passwords are hashed here, and only their digests leave this file.
 */
import type { KubeObject } from '#kube/object.ts';
import { parsed } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { REFERENCED_SECRET_MS, secretBytes } from '#operator/controllers/secrets.ts';
import { evaluateUser, readPassword } from '#control/access/evaluate-user.ts';
import type { Password, UserEvaluation } from '#control/access/evaluate-user.ts';

/** Evaluates the User `object` with the current content of its Secrets. */
export async function observeUser(
  env: Pick<ControllerEnv, 'secrets'>,
  object: KubeObject,
): Promise<UserEvaluation> {
  const user = parsed('User', object);
  if (!user.ok) return evaluateUser(user, []);
  const { namespace = '' } = object.metadata;
  const passwords: Password[] = [];
  for (const reference of user.value.spec.authenticationMode.passwords) {
    const secret = await env.secrets.read(namespace, reference.name, REFERENCED_SECRET_MS);
    passwords.push(
      readPassword(reference, secret === null ? undefined : secretBytes(secret, reference.key)),
    );
  }
  return evaluateUser(user, passwords);
}
