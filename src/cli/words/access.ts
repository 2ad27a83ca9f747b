/** Who may do what in a cluster, as its ACL and Users say, and what the operator has made of them. */
import { listAt, numberAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { columns } from './paint.ts';
import type { Paint } from './paint.ts';

export interface AccessFacts {
  readonly cluster: KubeObject;
  readonly aclName: string;
  /** null: there is none, or the cluster is open. */
  readonly acl: KubeObject | null;
  readonly users: readonly KubeObject[];
}

export interface UserAccess {
  readonly name: string;
  readonly may: string;
  /** `1 of 2` that are asked for are in force; `none needed`. */
  readonly passwords: string;
  readonly ready: boolean;
  readonly message: string;
}

export interface Access {
  readonly acl: string;
  readonly users: readonly UserAccess[];
  readonly inForce: boolean;
  /** What else there is to know, in words. */
  readonly notes: readonly string[];
}

export function accessOf({ cluster, aclName, acl, users }: AccessFacts): Access {
  if (aclName === 'open-access') {
    const from = stringAt(cluster, 'status', 'reachableFrom');
    const notes = [`everybody may do everything, without a password; it is reached from ${from}`];
    return { acl: aclName, users: [], inForce: true, notes };
  }
  const synced = listAt(cluster, 'status', 'conditions').find(
    (one) => stringAt(one, 'type') === 'ACLSynced',
  );
  const isSynced = stringAt(synced, 'status') === 'True';
  const notes = [stringAt(synced, 'message') || 'the operator has not looked at it yet'];
  if (acl === null) {
    return {
      acl: aclName,
      users: [],
      inForce: false,
      notes: [`there is no ACL ${aclName}`, ...notes],
    };
  }
  const found = listAt(acl, 'spec', 'userNames').map((name): UserAccess => {
    const user = users.find(({ metadata }) => metadata.name === name);
    return user === undefined ? missing(String(name)) : accessOfUser(user);
  });
  if (!found.some(({ name }) => name === 'default')) {
    notes.push('default is off: clients have to say who they are');
  }
  const isOff = (one: UserAccess): boolean => one.name === 'default' && one.may === 'off';
  const inForce = isSynced && found.every((one) => one.ready || isOff(one));
  return { acl: aclName, users: found, inForce, notes };
}

function missing(name: string): UserAccess {
  const message =
    name === 'default'
      ? 'clients have to say who they are: there is no User default'
      : `there is no User ${name}`;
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
    passwords:
      asked === 0 ? 'none needed' : `${numberAt(user, 'status', 'passwordCount')} of ${asked}`,
    ready: isReady,
    message: isReady ? '' : stringAt(ready, 'message') || 'the operator has not looked at it yet',
  };
}

export function accessLines(cluster: string, access: Access, paint: Paint): string[] {
  const { acl, users, inForce, notes } = access;
  const head = inForce ? paint.good('is in force') : paint.bad('is not in force as it stands');
  const rows = users.map(({ name, may, passwords, ready, message }) => [
    name,
    ready ? 'ready' : may === 'off' && name === 'default' ? 'off' : 'not ready',
    passwords,
    ready ? may : message,
  ]);
  const table = rows.length === 0 ? [] : columns([['USER', 'STATE', 'PASSWORDS', 'MAY'], ...rows]);
  return [`${paint.strong(cluster)} ACL ${acl} ${head}`, ...table, ...notes];
}
