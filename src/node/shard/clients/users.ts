/**
 * Builds the ACL user table from the settings. A user with a rule that this version does not understand is skipped
 * entirely, so that permissions are never widened. The other users are kept.
 */
import { invariant } from '#base/invariant.ts';
import type { CommandCatalog } from '#protocol/acl/catalog.ts';
import { type UserDefinition, UserTable } from '#protocol/acl/users.ts';

export interface UsersOfSettings {
  readonly table: UserTable;
  readonly refused: readonly RefusedUser[];
}

/** A user that was skipped. */
export interface RefusedUser {
  readonly name: string;
  /** An error message that names the rule. */
  readonly message: string;
}

/** @param revision 0 for "no settings yet", with no users. */
export function usersOf(
  revision: number,
  users: readonly UserDefinition[],
  catalog: CommandCatalog,
): UsersOfSettings {
  const refused: RefusedUser[] = [];
  const understood: UserDefinition[] = [];
  for (const user of users) {
    const alone = UserTable.of(revision, [user], catalog);
    if (alone instanceof UserTable) understood.push(user);
    else refused.push({ name: user.name, message: alone.message });
  }
  const table = UserTable.of(revision, understood, catalog);
  invariant(table instanceof UserTable, 'users that are valid separately are valid together');
  return { table, refused };
}
