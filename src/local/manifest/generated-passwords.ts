/** Rejects objects that ask for a generated password. Local mode has no connection Secret in which to publish one. */
import { GENERATED_PASSWORD } from '#api/acl.ts';
import type { Kind, ResourceOf } from '#api/kinds.ts';
import { generatesPassword } from '#api/user.ts';

/** Returns the problem, or ''. */
export function generatedPasswordProblem(object: ResourceOf[Kind]): string {
  const only = 'only Kubernetes generates passwords';
  if (object.kind === 'User' && generatesPassword(object.spec))
    return `spec.authenticationMode.passwords: ${only}; name a Secret with the password`;
  return object.kind === 'MemoryCluster' && object.spec.aclName === GENERATED_PASSWORD
    ? `spec.aclName: ${only}; name an ACL, or open-access`
    : '';
}
