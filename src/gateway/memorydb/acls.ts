/** Serves the operations on ACLs. An ACL may list `default`, which stays disabled unless a User has that name. */
import type * as aws from '@aws-sdk/client-memorydb';
import { aclNameOf, OPEN_ACCESS } from '#api/acl.ts';
import type { Acl } from '#api/kinds.ts';
import { Fault, invalidCombination } from '#gateway/protocol/fault.ts';
import { page } from '#gateway/protocol/paging.ts';
import type { Call, Checked } from '#gateway/service.ts';
import { arnOf } from './arn.ts';
import {
  create,
  getLive,
  isDeleting,
  isObserved,
  list,
  nameOf,
  removeUnused,
  update,
} from './objects.ts';

export const ACL_OPERATIONS = {
  async CreateACL(
    input: Checked<aws.CreateACLRequest>,
    call: Call,
  ): Promise<aws.CreateACLResponse> {
    const spec = { userNames: await existingUsers(call, input.UserNames) };
    const acl = await create(call, 'ACL', { name: input.ACLName, spec, tags: input.Tags });
    return { ACL: describe(call, acl) };
  },

  /** Adding a member again or removing a non-member is no error, so that a retry succeeds. */
  async UpdateACL(
    input: Checked<aws.UpdateACLRequest>,
    call: Call,
  ): Promise<aws.UpdateACLResponse> {
    const added = new Set(await existingUsers(call, input.UserNamesToAdd));
    const removed = new Set(input.UserNamesToRemove?.map((name) => name.toLowerCase()));
    if (!added.isDisjointFrom(removed)) {
      throw invalidCombination('a user cannot be both added and removed');
    }
    // A misspelled name must not look like a successful revocation.
    const members = new Set((await getLive(call, 'ACL', input.ACLName)).spec.userNames);
    await existingUsers(call, [...removed.difference(members)]);
    const acl = await update(call, 'ACL', input.ACLName, ({ spec }) => ({
      spec: { userNames: [...new Set(spec.userNames).union(added).difference(removed)] },
    }));
    return { ACL: describe(call, acl) };
  },

  async DeleteACL(
    input: Checked<aws.DeleteACLRequest>,
    call: Call,
  ): Promise<aws.DeleteACLResponse> {
    return { ACL: describe(call, await removeUnused(call, 'ACL', input.ACLName, 'aclName')) };
  },

  async DescribeACLs(
    input: Checked<aws.DescribeACLsRequest>,
    call: Call,
  ): Promise<aws.DescribeACLsResponse> {
    const [items, NextToken] = page(await list(call, 'ACL', input.ACLName), nameOf, input);
    const ACLs = items.map((acl) => describe(call, acl));
    const open = ACLs.find(({ Name }) => Name === OPEN_ACCESS);
    if (open !== undefined) {
      const clusters = await list(call, 'MemoryCluster');
      open.Clusters = clusters.filter((cluster) => aclNameOf(cluster) === OPEN_ACCESS).map(nameOf);
    }
    return { ACLs, NextToken };
  },
};

async function existingUsers(call: Call, given: readonly string[] = []): Promise<string[]> {
  const names = given.map((name) => name.toLowerCase());
  if (new Set(names).size < names.length) {
    throw new Fault('DuplicateUserNameFault', 'the list names a user twice');
  }
  for (const name of names) await getLive(call, 'User', name);
  return names;
}

function describe(call: Call, acl: Acl): aws.ACL {
  const { metadata, spec, status } = acl;
  const pending = status?.pendingChanges;
  const isActive = isObserved(acl) && (status?.phase ?? 'active') === 'active';
  const passing = status === undefined ? 'creating' : 'modifying';
  return {
    Name: metadata.name,
    Status: isDeleting(acl) ? 'deleting' : isActive ? 'active' : passing,
    UserNames: [...spec.userNames],
    PendingChanges: pending && {
      UserNamesToAdd: [...pending.userNamesToAdd],
      UserNamesToRemove: [...pending.userNamesToRemove],
    },
    Clusters: [...(status?.clusters ?? [])],
    ARN: arnOf(call, acl),
  };
}
