/**
 * Describes the keys and channels of commands that Redis has but Holdfast does not, so that ACL DRYRUN gives the same
 * result for them as Redis.
 */
import { invariant } from '#base/invariant.ts';
import type { CommandCatalog } from '#protocol/acl/catalog.ts';
import { MODULE_COMMANDS, REDIS_COMMANDS } from '#protocol/acl/redis-commands.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import type { CheckedCommand } from './permissions.ts';
import type { ChannelSpec, KeyFlag, KeySpec } from './spec.ts';

const KNOWN_COMMANDS = [...REDIS_COMMANDS, ...MODULE_COMMANDS];

/** Matches the key and channel position notation of `redis-commands.ts`. */
const POSITION =
  /^(?<use>[-rw&*]+):((?<keyword>[A-Z]+)@)?(?<begin>-?\d+)(?<counted>#)?(\.\.(?<last>[-+]\d+))?(\/(?<step>\d))?(%(?<limit>\d))?$/;

const ACCESS: Readonly<Record<string, readonly KeyFlag[]>> = {
  '-': [],
  r: ['access'],
  w: ['update'],
  rw: ['access', 'update'],
};

/** Returns the command or subcommand that `args` name, if Redis has it. */
export function findRedisCommand(
  args: Arguments,
  catalog: CommandCatalog,
): CheckedCommand | undefined {
  const name = args.text(0).toLowerCase();
  const subcommands = KNOWN_COMMANDS.filter(({ container }) => container === name);
  const found =
    subcommands.length > 0 && args.count > 1
      ? subcommands.find((sub) => sub.name === `${name}|${args.text(1).toLowerCase()}`)
      : KNOWN_COMMANDS.find((one) => one.container === null && one.name === name);
  if (found === undefined) return undefined;
  const id = catalog.find(found.name)?.id;
  invariant(id !== undefined, 'the catalog contains every Redis command');
  const positions = found.argumentSpecs.map(parsePosition);
  const keys = positions.flatMap((position) => ('flags' in position ? [position] : []));
  const [channels] = positions.flatMap((position) => ('flags' in position ? [] : [position]));
  return {
    id,
    fullName: found.name,
    withoutAuth: false,
    hasKeys: keys.length > 0,
    keyAt: 0,
    keyAccess: -1,
    spec: { arity: found.arity, keys, ...(channels === undefined ? {} : { channels }) },
  };
}

function parsePosition(text: string): KeySpec | ChannelSpec {
  const { use, keyword, begin, counted, last, step, limit } = POSITION.exec(text)?.groups ?? {};
  invariant(use !== undefined, `${text} is a valid key or channel position`);
  const from = Number(begin);
  if (use.startsWith('&')) {
    return { first: from, toEnd: last !== undefined, arePatterns: use === '&*' };
  }
  return {
    flags: ACCESS[use],
    begin: keyword === undefined ? { index: from } : { keyword, startFrom: from },
    find:
      counted === undefined
        ? { last: Number(last ?? 0), step: Number(step ?? 1), limit: Number(limit ?? 0) }
        : { keyNumIndex: 0, first: 1, step: 1 },
  };
}
