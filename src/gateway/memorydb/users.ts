/**
 * Serves the operations on users. Each set of passwords gets a new Secret that the User owns, so a caller needs only
 * the permission to create Secrets. The operator deletes the previous Secret.
 */
import { randomBytes } from 'node:crypto';
import type * as aws from '@aws-sdk/client-memorydb';
import { OPEN_ACCESS } from '#api/acl.ts';
import { API_VERSION, type User } from '#api/kinds.ts';
import { ENGINE_VERSIONS } from '#base/engine-version.ts';
import { ANNOTATIONS, MANAGED_BY_GATEWAY } from '#api/names.ts';
import { describeErrors, parseManifest } from '#api/schema/parse.ts';
import { invalidCombination, invalidValue } from '#gateway/protocol/fault.ts';
import { page } from '#gateway/protocol/paging.ts';
import type { Call, Checked } from '#gateway/service.ts';
import { isConflict, isForbidden } from '#kube/errors.ts';
import { isAccessError, parseAccessString } from '#protocol/acl/access-string.ts';
import { REDIS_CATALOG } from '#protocol/acl/redis-commands.ts';
import { passwordProblem } from '#control/resources/password.ts';
import { arnOf } from './arn.ts';
import {
  create,
  getWritable,
  isDeleting,
  isObserved,
  list,
  nameOf,
  remove,
  stateFault,
  update,
} from './objects.ts';
import { whyReadOnly } from './ownership.ts';

type Mode = Omit<User['spec']['authenticationMode'], 'serviceAccounts'>;

export const USER_OPERATIONS = {
  async CreateUser(
    input: Checked<aws.CreateUserRequest>,
    call: Call,
  ): Promise<aws.CreateUserResponse> {
    const { UserName: name, AccessString: accessString, AuthenticationMode, Tags: tags } = input;
    checkAccessString(accessString);
    const spec = { accessString, authenticationMode: modeOf(name, AuthenticationMode) };
    const user = await create(call, 'User', { name, spec, tags });
    try {
      await storePasswords(call, user, user.spec.authenticationMode, AuthenticationMode);
    } catch (error) {
      // The client retries other errors, and its retry completes the User.
      if (isForbidden(error)) await remove(call, user).catch(() => undefined);
      throw error;
    }
    return { User: describe(call, user) };
  },

  async UpdateUser(
    input: Checked<aws.UpdateUserRequest>,
    call: Call,
  ): Promise<aws.UpdateUserResponse> {
    const { UserName, AccessString: accessString, AuthenticationMode } = input;
    if (accessString !== undefined) checkAccessString(accessString);
    let authenticationMode: object | undefined;
    if (AuthenticationMode !== undefined) {
      const mode = modeOf(UserName, AuthenticationMode);
      // The empty update checks the permission first, so that a refused call leaves no Secret behind.
      const owner = await update(call, 'User', UserName, () => ({}));
      await storePasswords(call, owner, mode, AuthenticationMode);
      authenticationMode = { ...mode, serviceAccounts: mode.type === 'iam' ? undefined : null };
    }
    const spec = { accessString, authenticationMode };
    return { User: describe(call, await update(call, 'User', UserName, () => ({ spec }))) };
  },

  async DeleteUser(
    input: Checked<aws.DeleteUserRequest>,
    call: Call,
  ): Promise<aws.DeleteUserResponse> {
    const user = await getWritable(call, 'User', input.UserName);
    const name = nameOf(user);
    const acls = (await list(call, 'ACL')).filter(({ spec }) => spec.userNames.includes(name));
    for (const acl of acls) {
      const reason = whyReadOnly(acl);
      if (reason !== null) throw stateFault(user, `is in the ACL ${nameOf(acl)}, which ${reason}`);
    }
    for (const acl of acls) {
      await update(call, 'ACL', nameOf(acl), ({ spec }) => ({
        spec: { userNames: spec.userNames.filter((other) => other !== name) },
      }));
    }
    return { User: describe(call, await remove(call, user)) };
  },

  async DescribeUsers(
    input: Checked<aws.DescribeUsersRequest>,
    call: Call,
  ): Promise<aws.DescribeUsersResponse> {
    let users = await list(call, 'User', input.UserName);
    for (const { Name, Values } of input.Filters ?? []) {
      if (!/^user-?name$/i.test(Name)) throw invalidValue('the only filter is UserName');
      users = users.filter((user) => Values.some((value) => value.toLowerCase() === nameOf(user)));
    }
    const [items, NextToken] = page(users, nameOf, input);
    return { Users: items.map((user) => describe(call, user)), NextToken };
  },
};

/** Applies the rules of the User resource first, because their messages never quote a password. */
function checkAccessString(accessString: string): void {
  const spec = { accessString, authenticationMode: { type: 'no-password' } };
  const manifest = { apiVersion: API_VERSION, kind: 'User', metadata: { name: 'any' }, spec };
  const user = parseManifest('User', manifest);
  if (!user.ok) throw invalidValue(describeErrors(user.errors));
  const rules = parseAccessString(accessString, REDIS_CATALOG);
  if (isAccessError(rules)) throw invalidValue(`invalid AccessString: ${rules.message}`);
}

function modeOf(userName: string, { Type, Passwords = [] }: Checked<aws.AuthenticationMode>): Mode {
  if (Type === 'iam') {
    if (Passwords.length > 0) throw invalidCombination('a user of type iam has no passwords');
    return { type: 'iam', passwords: [] };
  }
  if (Type !== 'password') throw invalidValue('AuthenticationMode.Type must be password or iam');
  if (Passwords.length < 1 || Passwords.length > 2) {
    throw invalidValue('a user of type password needs one or two passwords');
  }
  const name = `${userName.toLowerCase()}-passwords-${randomBytes(5).toString('hex')}`;
  const passwords = Passwords.map((password, index) => {
    const problem = passwordProblem(Buffer.from(password));
    if (problem !== null) throw invalidValue(problem);
    return { name, key: `password-${index + 1}` };
  });
  return { type: 'password', passwords };
}

async function storePasswords(
  { client, namespace, fieldManager }: Call,
  { apiVersion, kind, metadata: { name, uid = '' } }: User,
  { passwords: references }: Mode,
  { Passwords = [] }: Checked<aws.AuthenticationMode>,
): Promise<void> {
  if (references.length === 0 || references.length !== Passwords.length) return;
  const metadata = {
    name: references[0].name,
    namespace,
    annotations: { [ANNOTATIONS.managedBy]: MANAGED_BY_GATEWAY },
    ownerReferences: [{ apiVersion, kind, name, uid }],
  };
  const data = Object.fromEntries(
    references.map(({ key }, index) => [key, Buffer.from(Passwords[index]).toString('base64')]),
  );
  try {
    await client.create({ apiVersion: 'v1', kind: 'Secret', metadata, data }, fieldManager);
  } catch (error) {
    // The name is random, so only an earlier attempt of this call can have created the Secret.
    if (!isConflict(error)) throw error;
  }
}

function describe(call: Call, user: User): aws.User {
  const { metadata, spec, status } = user;
  const isActive = isObserved(user) && (status?.phase ?? 'active') === 'active';
  return {
    Name: metadata.name,
    Status: isDeleting(user) ? 'deleting' : isActive ? 'active' : 'modifying',
    // Terraform compares this string with its configuration, so it must not be the normalized one.
    AccessString: spec.accessString,
    ACLNames: metadata.uid === undefined ? [OPEN_ACCESS] : [...(status?.aclNames ?? [])],
    MinimumEngineVersion: status?.minimumEngineVersion ?? ENGINE_VERSIONS[0],
    Authentication: {
      Type: spec.authenticationMode.type,
      PasswordCount: spec.authenticationMode.passwords.length,
    },
    ARN: arnOf(call, user),
  };
}
