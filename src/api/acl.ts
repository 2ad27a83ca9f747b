/** Declares the ACL resource, which lists the users that can connect to a cluster. */
import { conditions, DISPLAY_TEXT, observedGeneration, USER_NAME } from './schema/blocks.ts';
import { nameRule, rule } from './schema/rules.ts';
import type { Named, Rule } from './schema/rules.ts';
import { choice, object, present, set, text } from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';

/** A built-in ACL, which has no object. It allows every client to run every command. */
export const OPEN_ACCESS = 'open-access';
/** The built-in ACL of a new cluster on Kubernetes. Its only user, `default`, has a generated password. */
export const GENERATED_PASSWORD = 'generated-password';

export function isBuiltInAcl(name: string): boolean {
  return name === OPEN_ACCESS || name === GENERATED_PASSWORD;
}

interface AclFields {
  readonly spec?: { readonly aclName?: string };
  readonly status?: { readonly acl?: { readonly name?: string } };
}

/** Returns the ACL of a MemoryCluster. A manifest that omits `aclName` leaves the cluster's access as it is. */
export function aclNameOf(cluster: object): string {
  const { spec, status }: AclFields = cluster;
  return (spec?.aclName ?? '') || (status?.acl?.name ?? GENERATED_PASSWORD);
}

const userName = text('The name of a User.', USER_NAME);

export const aclSpec = object('The desired state of the ACL.', {
  userNames: present(
    set(
      'Names of the Users that can connect. If the list is empty, no client can authenticate. The default user is disabled unless a User named default exists.',
      userName,
      100,
    ),
  ),
});

export type AclSpec = ValueOf<typeof aclSpec>;

export const aclStatus = object('The observed state of the ACL.', {
  observedGeneration,
  phase: choice('A summary for display. Use the conditions in automation.', [
    'active',
    'modifying',
    'deleting',
    'failed',
  ]),
  userNames: present(set('The users in the ACL.', userName, 100)),
  clusters: present(set('The clusters that use the ACL.', text('A cluster.', USER_NAME), 500)),
  pendingChanges: object('Changes that are not yet applied on every member.', {
    userNamesToAdd: present(set('Users that are being added.', userName, 100)),
    userNamesToRemove: present(set('Users that are being removed.', userName, 100)),
  }),
  display: object('The lists as text, for the columns that kubectl get prints.', {
    users: text('The users in the ACL.', DISPLAY_TEXT),
    clusters: text('The clusters that use the ACL.', DISPLAY_TEXT),
  }),
  conditions,
});

export type AclStatus = ValueOf<typeof aclStatus>;

export const aclRootRules: readonly Rule<Named>[] = [
  nameRule('A1'),
  rule({
    id: 'A2',
    name: 'NotBuiltIn',
    field: 'metadata.name',
    cel: `!(self.metadata.name in ['${OPEN_ACCESS}', '${GENERATED_PASSWORD}'])`,
    message: `${OPEN_ACCESS} and ${GENERATED_PASSWORD} are built in and cannot be defined`,
    check: (self) => !isBuiltInAcl(self.metadata.name),
  }),
];
