import { expect, test } from 'vitest';
import type { UserDefinition } from '#protocol/acl/users.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { COMMANDS } from '#engine/commands/table.ts';
import { usersOf } from './users.ts';

const { catalog } = new CommandIndex(COMMANDS);

function user(name: string, accessString: string): UserDefinition {
  return { name, on: true, passwordSha256: [], noPassword: true, accessString };
}

test('a user with an invalid rule is skipped and reported with that rule, and the others are kept', () => {
  const { table, refused } = usersOf(
    4,
    [
      user('app', '~app:* +@all -config -debug -eval'),
      user('bad', '~* &* +@all -nosuch'),
      user('default', '~* +@all ~b'),
      user('reader', '~* +@read +publish'),
    ],
    catalog,
  );
  expect(table.all.map((one) => one.describe())).toEqual([
    'user app on nopass sanitize-payload ~app:* resetchannels +@all -config -debug -eval',
    'user reader on nopass sanitize-payload ~* resetchannels -@all +@read +publish',
  ]);
  expect(table.isOpen).toBe(false);
  expect(refused).toEqual([
    {
      name: 'bad',
      message:
        "user bad: Error in access string modifier '-nosuch': Unknown command or category name in ACL",
    },
    { name: 'default', message: expect.stringContaining("modifier '~b': Adding a pattern") },
  ]);
});
