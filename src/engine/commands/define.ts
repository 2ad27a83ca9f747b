/**
 * Builds command specs. Each group has a function that supplies what its commands share, and a command overrides a
 * field by stating it. The helpers below them describe the usual keys and arguments.
 */
import type {
  AclCategory,
  ArgumentDoc,
  CommandGroup,
  CommandSpec,
  KeyFlag,
  KeySpec,
} from './spec.ts';

/** A spec in which the fields with a default are optional. */
type Declaration<Defaulted extends keyof CommandSpec> = Omit<CommandSpec, 'group' | Defaulted> &
  Partial<Pick<CommandSpec, Defaulted>>;

/** Every spec comes from this literal, so the hot path reads objects of one hidden class. */
export function defineCommand(spec: CommandSpec): CommandSpec {
  return {
    name: spec.name,
    arity: spec.arity,
    group: spec.group,
    since: spec.since,
    deprecated: spec.deprecated,
    summary: spec.summary,
    complexity: spec.complexity,
    flags: spec.flags,
    categories: spec.categories,
    keys: spec.keys,
    ignoresValues: spec.ignoresValues,
    channels: spec.channels,
    scope: spec.scope,
    formatLevel: spec.formatLevel,
    arguments: spec.arguments,
    tips: spec.tips,
    helpLines: spec.helpLines,
    hides: spec.hides,
    forTests: spec.forTests,
    subcommands: spec.subcommands,
    run: spec.run,
  };
}

/** A command of such a group reads or writes the keys that it names, and its reply waits for their hazards. */
function dataGroup(
  group: CommandGroup,
  category: AclCategory,
): (command: Declaration<'categories' | 'scope'>) => CommandSpec {
  return (command) => {
    const categories: AclCategory[] = [
      category,
      command.flags.includes('write') ? 'write' : 'read',
    ];
    return defineCommand({ group, categories: categories.sort(), scope: 'keys', ...command });
  };
}

/** A command of such a group does not access the keyspace. If it does, it must state its `scope`. */
function keylessGroup(
  group: CommandGroup,
  categories: readonly AclCategory[],
): (command: Declaration<'categories' | 'keys' | 'scope'>) => CommandSpec {
  return (command) => defineCommand({ group, categories, keys: [], scope: 'none', ...command });
}

export const bitmapCommand = dataGroup('bitmap', 'bitmap');
export const genericCommand = dataGroup('generic', 'keyspace');
export const geoCommand = dataGroup('geo', 'geo');
export const hashCommand = dataGroup('hash', 'hash');
export const hyperLogLogCommand = dataGroup('hyperloglog', 'hyperloglog');
export const listCommand = dataGroup('list', 'list');
export const setCommand = dataGroup('set', 'set');
export const sortedSetCommand = dataGroup('sorted-set', 'sortedset');
export const streamCommand = dataGroup('stream', 'stream');
export const stringCommand = dataGroup('string', 'string');

export const clusterCommand = keylessGroup('cluster', []);
export const connectionCommand = keylessGroup('connection', ['connection']);
export const pubsubCommand = keylessGroup('pubsub', ['pubsub']);
export const scriptingCommand = keylessGroup('scripting', ['scripting']);
export const serverCommand = keylessGroup('server', []);
export const transactionCommand = keylessGroup('transactions', ['transaction']);

/** The argument at `index` is a key. */
export function oneKey(index: number, flags: readonly KeyFlag[]): KeySpec {
  return { flags, begin: { index }, find: { last: 0, step: 1, limit: 0 } };
}

/** All arguments from `index` onward are keys. */
export function remainingKeys(index: number, flags: readonly KeyFlag[]): KeySpec {
  return { flags, begin: { index }, find: { last: -1, step: 1, limit: 0 } };
}

/** The argument at `index` is the number of keys that follow it. */
export function countedKeys(index: number, flags: readonly KeyFlag[]): KeySpec {
  return { flags, begin: { index }, find: { keyNumIndex: 0, first: 1, step: 1 } };
}

export const KEY: ArgumentDoc = { name: 'key', type: 'key', keySpecIndex: 0 };
export const KEYS: ArgumentDoc = { ...KEY, flags: ['multiple'] };
export const LIMIT_ARGUMENT: ArgumentDoc = {
  name: 'limit',
  type: 'block',
  token: 'LIMIT',
  flags: ['optional'],
  arguments: [
    { name: 'offset', type: 'integer' },
    { name: 'count', type: 'integer' },
  ],
};

/** An argument that is a fixed word, such as `NX`. */
export function pureToken(token: string): ArgumentDoc {
  return { name: token.toLowerCase(), type: 'pure-token', token };
}

export function optionalToken(token: string): ArgumentDoc {
  return { ...pureToken(token), flags: ['optional'] };
}
