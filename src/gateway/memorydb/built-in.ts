/** Defines the resources that MemoryDB lists in every account. They have no stored object, and therefore no UID. */
import { OPEN_ACCESS } from '#api/acl.ts';
import { API_VERSION, type Kind, type ResourceOf } from '#api/kinds.ts';
import { defaultGroupName, FAMILIES } from '#api/parameter-group.ts';
import { DEFAULT_SUBNET_GROUP } from '#api/subnet-group.ts';
import { DEFAULT_USER } from '#protocol/acl/users.ts';

function builtIn<K extends Kind>(
  kind: K,
  name: string,
  spec: ResourceOf[K]['spec'],
): ResourceOf[K] {
  return { apiVersion: API_VERSION, kind, metadata: { name }, spec } as ResourceOf[K];
}

const BUILT_INS: { readonly [K in Kind]: readonly ResourceOf[K][] } = {
  MemoryCluster: [],
  Snapshot: [],
  User: [
    builtIn('User', DEFAULT_USER, {
      accessString: 'on ~* &* +@all',
      authenticationMode: { type: 'no-password', passwords: [], serviceAccounts: [] },
    }),
  ],
  ACL: [builtIn('ACL', OPEN_ACCESS, { userNames: [DEFAULT_USER] })],
  ParameterGroup: FAMILIES.map((family) =>
    builtIn('ParameterGroup', defaultGroupName(family), {
      family,
      description: `The default parameters of ${family}`,
      parameters: {},
    }),
  ),
  SubnetGroup: [
    builtIn('SubnetGroup', DEFAULT_SUBNET_GROUP, { description: 'All zones', subnetIds: [] }),
  ],
};

export function builtIns<K extends Kind>(kind: K): readonly ResourceOf[K][] {
  return BUILT_INS[kind];
}
