/** Stores the password of a new User in a new Secret that the User owns. No Secret is ever read or modified. */
import { errorMessage, isConflict } from '#kube/errors.ts';
import type { KubeObject, ObjectMeta } from '#kube/object.ts';
import { ManagementError } from '#management/errors.ts';
import type { InputError } from '#management/model/objects/change.ts';
import { Redactor } from '#management/model/redact.ts';
import type { Platform } from '#management/platform.ts';
import { passwordProblem } from '#control/resources/password.ts';

export function passwordReference(userName: string): { name: string; key: string } {
  return { name: `${userName}-password`, key: 'password' };
}

export function passwordErrors(password: string): InputError[] {
  const message = passwordProblem(Buffer.from(password));
  return message === null ? [] : [{ field: 'password', message }];
}

/** Checks that the Secret can be created, without sending the password. */
export async function dryRunPassword(platform: Platform, user: KubeObject): Promise<void> {
  const secret = secretOf(user.metadata, '');
  try {
    await platform.dryRunCreate(secret);
  } catch (error) {
    if (!isConflict(error)) throw error;
    throw new ManagementError(
      'already-exists',
      `Secret ${secret.metadata.name} already exists and was not changed: choose another user name, or refer to that Secret instead of typing a password`,
    );
  }
}

/** If the Secret cannot be created, the User is deleted, so that it cannot use another Secret with that name. */
export async function storePassword(
  { store, fieldManager }: Platform,
  user: KubeObject,
  password: string,
): Promise<void> {
  const { name, namespace = '', uid = '' } = user.metadata;
  const secret = secretOf(user.metadata, password);
  const ownerReferences = [{ apiVersion: user.apiVersion, kind: user.kind, name, uid }];
  try {
    await store.create(
      { ...secret, metadata: { ...secret.metadata, ownerReferences } },
      fieldManager,
    );
  } catch (error) {
    const outcome = await store.delete('User', namespace, name, uid).then(
      () => 'was not created',
      () => 'is incomplete and must be deleted',
    );
    const cause = new Redactor([password]).text(errorMessage(error));
    throw new ManagementError(
      'failed',
      `User ${name} ${outcome}, because its Secret was not created: ${cause}`,
    );
  }
}

function secretOf({ name: userName, namespace = '' }: ObjectMeta, password: string): KubeObject {
  const { name, key } = passwordReference(userName);
  const data = { [key]: Buffer.from(password).toString('base64') };
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace }, data };
}
