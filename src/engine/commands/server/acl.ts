/**
 * Implements the ACL container command and its simple subcommands. The operator manages users and delivers them with
 * the settings in the log, so ACL is read-only: SETUSER, DELUSER, LOAD and SAVE do not exist.
 */
import { serverCommand } from '#engine/commands/define.ts';
import { ACL_CATEGORIES, isCategory } from '#protocol/acl/categories.ts';
import { helpOf } from '#engine/commands/help.ts';
import type { AclCategory, CommandFlag } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { aclDryRun } from './acl-dryrun.ts';
import { aclGenPass } from './acl-genpass.ts';
import { aclGetUser } from './acl-getuser.ts';
import { aclLog } from './acl-log.ts';

const OPEN: readonly CommandFlag[] = ['noscript', 'loading', 'stale'];
const ADMIN: readonly CommandFlag[] = ['admin', 'noscript', 'loading', 'stale'];
const DANGEROUS: readonly AclCategory[] = ['admin', 'dangerous'];

const whoAmI = serverCommand({
  name: 'whoami',
  arity: 2,
  since: '6.0.0',
  summary: 'Returns the name of the user that this connection is logged in as.',
  complexity: 'O(1)',
  flags: OPEN,
  run: ({ reply, session }) => reply.bulkText(session.user.name),
});

const users = serverCommand({
  name: 'users',
  arity: 2,
  since: '6.0.0',
  summary: 'Lists the names of all users.',
  complexity: 'O(N), N = users',
  flags: ADMIN,
  categories: DANGEROUS,
  run: ({ reply, node }) => {
    const { all } = node.users;
    reply.array(all.length);
    for (const user of all) reply.bulkText(user.name);
  },
});

const list = serverCommand({
  name: 'list',
  arity: 2,
  since: '6.0.0',
  summary: 'Lists all users, each as one line of ACL rules.',
  complexity: 'O(N), N = users',
  flags: ADMIN,
  categories: DANGEROUS,
  run: ({ reply, node }) => {
    const { all } = node.users;
    reply.array(all.length);
    for (const user of all) reply.bulkText(user.describe());
  },
});

const cat = serverCommand({
  name: 'cat',
  arity: -2,
  since: '6.0.0',
  summary: 'Lists the command categories, or the commands in one category.',
  complexity: 'O(1), because the number of commands is fixed',
  flags: OPEN,
  arguments: [{ name: 'category', type: 'string', flags: ['optional'] }],
  run: ({ args, reply, node }) => {
    if (args.count > 3) {
      reply.error(ERRORS.subcommandSyntax(args.text(1), 'ACL'));
      return;
    }
    if (args.count === 2) {
      reply.array(ACL_CATEGORIES.length);
      for (const category of ACL_CATEGORIES) reply.bulkText(category);
      return;
    }
    const category = args.text(2).toLowerCase();
    if (!isCategory(category)) {
      reply.error(ERRORS.unknownCategory(args.text(2)));
      return;
    }
    const commands = node.commands.catalog.inCategory(category);
    reply.array(commands.length);
    for (const command of commands) reply.bulkText(command.name);
  },
});

const help = helpOf({
  container: 'acl',
  group: 'server',
  since: '6.0.0',
  categories: [],
  lines: [
    'CAT [<category>]',
    '    List all categories, or the commands in one category.',
    'DRYRUN <username> <command> [<arg> ...]',
    '    Check whether the user may run the command, without running it.',
    'GENPASS [<bits>]',
    '    Return a random hexadecimal password (default: 256 bits).',
    'GETUSER <username>',
    '    Return the flags and rules of a user.',
    'LIST',
    '    List every user as one line of rules.',
    'LOG [<count> | RESET]',
    '    List denied logins and commands, newest first, or clear the list.',
    'USERS',
    '    List the names of all users.',
    'WHOAMI',
    '    Return the user that this connection is logged in as.',
  ],
});

export const acl = serverCommand({
  name: 'acl',
  arity: -2,
  since: '6.0.0',
  summary: 'Groups the read-only subcommands that inspect users and their permissions.',
  complexity: 'varies by subcommand',
  flags: [],
  subcommands: [whoAmI, users, list, aclGenPass, aclGetUser, cat, aclDryRun, aclLog, help],
});
