/**
 * Reads a User and the passwords that it references. Passwords are hashed here, and only their digests leave this file.
 */
import { createHash } from 'node:crypto';
import type { KubeObject } from '#kube/object.ts';
import { parsed } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { REFERENCED_SECRET_MS, secretBytes } from '#operator/controllers/secrets.ts';
import { passwordWarning, passwordProblem } from '#control/resources/password.ts';
import { evaluateUser } from '#control/access/evaluate-user.ts';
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
    passwords.push(await readPassword(env, namespace, reference));
  }
  return evaluateUser(user, passwords);
}

async function readPassword(
  env: Pick<ControllerEnv, 'secrets'>,
  namespace: string,
  reference: { readonly name: string; readonly key: string },
): Promise<Password> {
  const { name, key } = reference;
  const secret = await env.secrets.read(namespace, name, REFERENCED_SECRET_MS);
  if (secret === null) {
    return { state: 'SecretNotFound', message: `Secret ${name} not found` };
  }
  const password = secretBytes(secret, key);
  if (password === null) {
    return { state: 'SecretKeyMissing', message: `Secret ${name} has no key ${key}` };
  }
  const where = `Secret ${name}, key ${key}`;
  const problem = passwordProblem(password);
  if (problem !== null) return { state: 'PasswordLength', message: `${where}: ${problem}` };
  const oddity = passwordWarning(password);
  return {
    state: 'ok',
    sha256: createHash('sha256').update(password).digest('hex'),
    ...(oddity === null ? {} : { oddity: `${where}: ${oddity}` }),
  };
}
