/** Summarizes the users of a cluster and their permissions from its ACL and User objects. */
import { aclNameOf, GENERATED_PASSWORD, OPEN_ACCESS } from '#api/acl.ts';
import { connectionSecretName } from '#api/names.ts';
import { type KubeObject, listAt, numberAt, stringAt } from '#kube/object.ts';

export interface AccessObjects {
  readonly cluster: KubeObject;
  readonly aclName: string;
  /** Null if the ACL does not exist or is built in. */
  readonly acl: KubeObject | null;
  readonly users: readonly KubeObject[];
}

export interface UserAccess {
  readonly name: string;
  /** The access string. */
  readonly may: string;
  /** The applied and the requested number of passwords, such as `1 of 2`; or `generated`, or `none needed`. */
  readonly passwords: string;
  readonly ready: boolean;
  readonly message: string;
}

/** The JSON output of `holdfast users`, so its property names must not change. */
export interface Access {
  readonly acl: string;
  readonly users: readonly UserAccess[];
  /** True if every member has applied the ACL and all its users are ready. */
  readonly inForce: boolean;
  /** Additional messages for the reader. */
  readonly notes: readonly string[];
}

const GENERATED = 'generated';

export function hasGeneratedPassword({ spec }: KubeObject): boolean {
  return (
    stringAt(spec, 'authenticationMode', 'type') === 'password' &&
    listAt(spec, 'authenticationMode', 'passwords').length === 0
  );
}

export function isOpenAccess(cluster: KubeObject): boolean {
  return aclNameOf(cluster) === OPEN_ACCESS;
}

export function accessOf({ cluster, aclName, acl, users }: AccessObjects): Access {
  if (aclName === OPEN_ACCESS) {
    const from = stringAt(cluster, 'status', 'reachableFrom');
    const notes = [`every client has full access without a password; reachable from ${from}`];
    return { acl: aclName, users: [], inForce: true, notes };
  }
  const synced = listAt(cluster, 'status', 'conditions').find(
    (one) => stringAt(one, 'type') === 'ACLSynced',
  );
  const isSynced = stringAt(synced, 'status') === 'True';
  const notes = [stringAt(synced, 'message') || 'not reconciled by the operator yet'];
  if (aclName === GENERATED_PASSWORD) {
    const user = {
      name: 'default',
      may: 'on ~* &* +@all',
      passwords: GENERATED,
      ready: true,
      message: '',
    };
    notes.push(`the password is in the Secret ${connectionSecretName(cluster.metadata.name)}`);
    return { acl: aclName, users: [user], inForce: isSynced, notes };
  }
  if (acl === null) {
    return {
      acl: aclName,
      users: [],
      inForce: false,
      notes: [`ACL ${aclName} does not exist`, ...notes],
    };
  }
  const found = listAt(acl, 'spec', 'userNames').map((name): UserAccess => {
    const user = users.find(({ metadata }) => metadata.name === name);
    return user === undefined ? missing(String(name)) : accessOfUser(user);
  });
  if (!found.some(({ name }) => name === 'default')) {
    notes.push('the default user is disabled: clients must log in with a user name');
  }
  const isOff = (one: UserAccess): boolean => one.name === 'default' && one.may === 'off';
  const inForce = isSynced && found.every((one) => one.ready || isOff(one));
  return { acl: aclName, users: found, inForce, notes };
}

function missing(name: string): UserAccess {
  const message =
    name === 'default'
      ? 'User default does not exist: clients must log in with a user name'
      : `User ${name} does not exist`;
  return { name, may: 'off', passwords: '', ready: false, message };
}

function accessOfUser(user: KubeObject): UserAccess {
  const ready = listAt(user, 'status', 'conditions').find(
    (one) => stringAt(one, 'type') === 'Ready',
  );
  const isReady = stringAt(ready, 'status') === 'True';
  const asked = listAt(user, 'spec', 'authenticationMode', 'passwords').length;
  return {
    name: user.metadata.name,
    may: stringAt(user, 'status', 'accessString') || stringAt(user, 'spec', 'accessString'),
    passwords: hasGeneratedPassword(user)
      ? GENERATED
      : asked === 0
        ? 'none needed'
        : `${numberAt(user, 'status', 'passwordCount')} of ${asked}`,
    ready: isReady,
    message: isReady ? '' : stringAt(ready, 'message') || 'not reconciled by the operator yet',
  };
}
