/**
 * Builds an index of the command table at startup. Each command and subcommand gets a dense ID (used to index
 * permissions and statistics), a full name and its flags as booleans. The index also provides the command catalog for
 * `#protocol/acl`.
 */
import { invariant } from '#base/invariant.ts';
import type { AclCommand, CommandCatalog } from '#protocol/acl/catalog.ts';
import { ACL_CATEGORIES, type AclCategoryName } from '#protocol/acl/categories.ts';
import { catalogOf } from '#protocol/acl/redis-commands.ts';
import { KEY_READ, KEY_WRITE } from '#protocol/acl/selector.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { CommandNames } from './command-names.ts';
import { addsElements } from './element-limit.ts';
import type { CommandContext, CommandSpec, KeyFlag, KeySpec } from './spec.ts';

/** Commands that run inside MULTI instead of being queued (Redis: processCommand). */
const RUN_IN_MULTI: ReadonlySet<string> = new Set([
  'exec',
  'discard',
  'multi',
  'watch',
  'quit',
  'reset',
]);

/** Commands that change keys before they know whether their reply fits. All others ask `replyIsLost` first. */
const NEED_SAVEPOINT: ReadonlySet<string> = new Set([
  'bitfield',
  'exec',
  'hgetex',
  'spop',
  'xautoclaim',
  'xclaim',
  'xreadgroup',
]);

/** Commands allowed on a subscribed RESP2 connection. */
const IN_SUBSCRIBED_MODE: ReadonlySet<string> = new Set([
  'ping',
  'quit',
  'reset',
  'subscribe',
  'unsubscribe',
  'psubscribe',
  'punsubscribe',
  'ssubscribe',
  'sunsubscribe',
]);

/**
 * In standalone mode, these keyless commands must run on the primary, because they concern all connections or the
 * pushes sent to this one.
 */
const ABOUT_ALL_CLIENTS: ReadonlySet<string> = new Set([
  'monitor',
  'client|caching',
  'client|getredir',
  'client|id',
  'client|info',
  'client|kill',
  'client|list',
  'client|pause',
  'client|tracking',
  'client|trackinginfo',
  'client|unblock',
  'client|unpause',
]);
/** In standalone mode, the connection decides whether these commands report this member's role or the primary's. */
const ROLE_CHECKS: ReadonlySet<string> = new Set(['info', 'role']);
const PRIMARY_ONLY_GROUPS: ReadonlySet<string> = new Set(['pubsub', 'scripting', 'transactions']);

/** An upper bound on the argument count. Unlike Infinity, it is a small integer in V8. */
const ANY_COUNT = 0x7fff_ffff;

/** Matches the `complexity` of commands whose work is bounded by their number of arguments. */
const BOUNDED = /^O\(1\)|^O\(N\), N = keys\b/;

export class CommandEntry {
  readonly spec: CommandSpec;
  readonly container: CommandEntry | null;
  readonly id: number;
  /** The name from the spec. For a subcommand, it excludes the container's name. */
  readonly name: string;
  /** `get`, `client|list`. */
  readonly fullName: string;
  /** The ACL categories, including implied ones, in the order of ACL CAT. */
  readonly categories: readonly AclCategoryName[];
  readonly subcommands: readonly CommandEntry[];
  readonly isWrite: boolean;
  /** It can wait for an element and then take it, like BLPOP. */
  readonly isBlockingWrite: boolean;
  readonly isReadOnly: boolean;
  readonly denyOom: boolean;
  /** The command can add elements to an existing collection. */
  readonly addsElements: boolean;
  /** MONITOR shows the command. */
  readonly isMonitored: boolean;
  /** The command runs a script or function. MONITOR shows it before the commands that the script calls. */
  readonly callsOthers: boolean;
  /** Runs while the member is loading. */
  readonly whileLoading: boolean;
  /** Runs while a long-running script keeps the member busy. */
  readonly whileBusy: boolean;
  /** Scripts may not call it. */
  readonly notInScripts: boolean;
  /** CLIENT PAUSE WRITE delays the command as if it were a write. */
  readonly mayReplicate: boolean;
  /** Runs before authentication. */
  readonly withoutAuth: boolean;
  /** May be sent inside MULTI. */
  readonly inMulti: boolean;
  /** Runs immediately inside MULTI instead of being queued. */
  readonly runsInMulti: boolean;
  readonly isExec: boolean;
  readonly needsSavepoint: boolean;
  /** Allowed on a subscribed RESP2 connection. */
  readonly inSubscribedMode: boolean;
  readonly hasKeys: boolean;
  /**
   * The command itself looks up the keys that it names. A script's keys are looked up by the commands that it calls.
   */
  readonly looksUpKeys: boolean;
  /**
   * The command works on the whole keyspace (FLUSHALL) or runs other commands that have their own keys (EXEC, EVAL).
   * Any other command can touch only the keys that its key specs name.
   */
  readonly mayTouchAnyKey: boolean;
  /** The command operates on Pub/Sub channels, not keys. */
  readonly isAboutChannels: boolean;
  /** The format level that all members must support before the command can write. 0 means any level. */
  readonly formatLevel: number;
  /** The work may grow with the stored data or the requested amount, so every call is timed. */
  readonly mayTakeLong: boolean;
  /** Reads or changes the keyspace. */
  readonly touchesKeyspace: boolean;
  /** In standalone mode, any member may run the command. Other commands must run on the primary. */
  readonly runsAnywhere: boolean;
  /** Clients use the command to check whether they are connected to a primary. */
  readonly checksRole: boolean;
  /** The reply waits until the connection's last write is committed (scope `own-writes`). */
  readonly waitsForOwnWrites: boolean;
  /** The reply waits until the newest batch is committed (scope `whole`). */
  readonly readsWhole: boolean;
  /** The argument index of the command's only key, if it is fixed. 0 if the keys must be found from the key specs. */
  readonly keyAt: number;
  /** The argument index of the key count, if all keys directly follow it. Otherwise 0. */
  readonly keyCountAt: number;
  /** The access ({@link accessOf}) needed for the key at `keyAt`. -1 if it must be computed from the arguments. */
  readonly keyAccess: number;
  readonly run: ((context: CommandContext) => void) | undefined;
  readonly #fewestArguments: number;
  readonly #maxArguments: number;
  readonly #subcommandNames: CommandNames<CommandEntry> | null;

  constructor(spec: CommandSpec, container: CommandEntry | null, nextId: () => number) {
    const flags = new Set(spec.flags);
    this.spec = spec;
    this.container = container;
    this.id = nextId();
    this.name = spec.name;
    this.fullName = container === null ? spec.name : `${container.fullName}|${spec.name}`;
    this.categories = effectiveCategories(spec);
    this.isWrite = flags.has('write');
    this.isBlockingWrite = this.isWrite && flags.has('blocking');
    this.isReadOnly = flags.has('readonly');
    this.isMonitored = !flags.has('admin');
    this.callsOthers = flags.has('skip_monitor');
    this.denyOom = flags.has('denyoom');
    this.addsElements = addsElements(spec);
    this.whileLoading = flags.has('loading');
    this.withoutAuth = flags.has('no_auth');
    this.inMulti = !flags.has('no_multi');
    this.runsInMulti = container === null && RUN_IN_MULTI.has(spec.name);
    this.needsSavepoint = NEED_SAVEPOINT.has(this.fullName);
    this.isExec = container === null && spec.name === 'exec';
    this.inSubscribedMode = container === null && IN_SUBSCRIBED_MODE.has(spec.name);
    this.hasKeys = spec.keys.length > 0;
    this.looksUpKeys =
      spec.group !== 'scripting' && spec.keys.some((key) => !key.flags.includes('not_key'));
    this.mayTouchAnyKey =
      this.isExec || spec.group === 'scripting' || (spec.scope === 'whole' && !this.hasKeys);
    this.isAboutChannels = spec.group === 'pubsub';
    this.formatLevel = spec.formatLevel ?? 0;
    this.mayTakeLong = !flags.has('fast') && !BOUNDED.test(spec.complexity);
    this.waitsForOwnWrites = spec.scope === 'own-writes';
    this.touchesKeyspace = spec.scope === 'keys' || spec.scope === 'whole' || this.isWrite;
    this.checksRole = ROLE_CHECKS.has(this.fullName);
    this.runsAnywhere =
      !this.checksRole &&
      !this.touchesKeyspace &&
      !this.hasKeys &&
      !this.waitsForOwnWrites &&
      !PRIMARY_ONLY_GROUPS.has(spec.group) &&
      !ABOUT_ALL_CLIENTS.has(this.fullName);
    this.whileBusy = flags.has('allow_busy') && !this.touchesKeyspace;
    this.notInScripts = flags.has('noscript');
    this.mayReplicate = flags.has('may_replicate');
    this.readsWhole = spec.scope === 'whole';
    this.keyAt = onlyKeyIndex(spec);
    this.keyCountAt = keyCountIndex(spec);
    const [key] = spec.keys;
    const isPlain = this.keyAt > 0 && key.flagsFor === undefined && !key.flags.includes('not_key');
    this.keyAccess = isPlain ? accessOf(key.flags) : -1;
    this.run = spec.run;
    this.#fewestArguments = Math.abs(spec.arity);
    this.#maxArguments = spec.arity < 0 ? ANY_COUNT : spec.arity;
    this.subcommands = (spec.subcommands ?? []).map((sub) => new CommandEntry(sub, this, nextId));
    this.#subcommandNames =
      this.subcommands.length === 0 ? null : new CommandNames(this.subcommands);
  }

  /** Returns true if `count` arguments, including the command and container names, satisfy the arity. */
  allowsCount(count: number): boolean {
    return count >= this.#fewestArguments && count <= this.#maxArguments;
  }

  /** Finds the subcommand named by the second argument. */
  subcommand(args: Arguments): CommandEntry | undefined {
    if (args.count < 2 || this.#subcommandNames === null) return undefined;
    return this.#subcommandNames.find(args.bytes, args.start(1), args.end(1));
  }
}

/**
 * Returns the argument index of the key if the command has exactly one key at a fixed position. Otherwise returns 0.
 */
function onlyKeyIndex({ keys, arity }: CommandSpec): number {
  if (keys.length !== 1) return 0;
  const [{ begin, find }] = keys;
  if (!('index' in begin) || !('last' in find) || find.last !== 0) return 0;
  return begin.index < Math.abs(arity) ? begin.index : 0;
}

/** Returns the argument index of the key count if all keys directly follow it. Otherwise returns 0. */
function keyCountIndex({ keys }: CommandSpec): number {
  if (keys.length !== 1) return 0;
  const [{ begin, find }] = keys;
  if (!('index' in begin) || !('keyNumIndex' in find)) return 0;
  return find.keyNumIndex === 0 && find.first === 1 && find.step === 1 ? begin.index : 0;
}

/** The categories of a command with those that its flags imply (Redis: setImplicitACLCategories). */
function effectiveCategories(spec: CommandSpec): readonly AclCategoryName[] {
  const all = new Set<AclCategoryName>(spec.categories);
  const { flags } = spec;
  if (flags.includes('write')) all.add('write');
  if (flags.includes('readonly') && !all.has('scripting')) all.add('read');
  if (flags.includes('admin')) all.add('admin').add('dangerous');
  if (flags.includes('pubsub')) all.add('pubsub');
  if (flags.includes('blocking')) all.add('blocking');
  all.add(flags.includes('fast') ? 'fast' : 'slow');
  return ACL_CATEGORIES.filter((category) => all.has(category));
}

/** Returns the flags of a key spec for a call with these arguments. */
export function keyFlags(spec: KeySpec, args: Arguments): readonly KeyFlag[] {
  return spec.flagsFor === undefined ? spec.flags : spec.flagsFor(args);
}

/** Converts key flags to the ACL key permissions that they require: {@link KEY_READ} and {@link KEY_WRITE}. */
export function accessOf(flags: readonly KeyFlag[]): number {
  let access = 0;
  for (const flag of flags) {
    if (flag === 'access') access |= KEY_READ;
    else if (flag === 'insert' || flag === 'delete' || flag === 'update') access |= KEY_WRITE;
  }
  return access;
}

export class CommandIndex {
  /** Top-level commands in table order. */
  readonly commands: readonly CommandEntry[];
  readonly catalog: CommandCatalog;
  readonly size: number;
  readonly #bySpec = new Map<CommandSpec, CommandEntry>();
  readonly #byName = new Map<string, CommandEntry>();
  readonly #byId: CommandEntry[] = [];
  readonly #names: CommandNames<CommandEntry>;

  constructor(specs: readonly CommandSpec[]) {
    let next = 0;
    this.commands = specs.map((spec) => new CommandEntry(spec, null, () => next++));
    const add = (entry: CommandEntry): void => {
      this.#bySpec.set(entry.spec, entry);
      this.#byName.set(entry.fullName, entry);
      this.#byId[entry.id] = entry;
      for (const sub of entry.subcommands) add(sub);
    };
    for (const entry of this.commands) add(entry);
    this.#names = new CommandNames(this.commands);
    this.size = next;
    this.catalog = catalogOf(this.commands.map(toAcl));
  }

  /** Finds the command named by the first argument. For a container, continue with {@link CommandEntry.subcommand}. */
  find(args: Arguments): CommandEntry | undefined {
    return this.#names.find(args.bytes, args.start(0), args.end(0));
  }

  of(spec: CommandSpec): CommandEntry {
    const entry = this.#bySpec.get(spec);
    invariant(entry !== undefined, `${spec.name} is in the command table`);
    return entry;
  }

  /** Finds a command by its full lowercase name, such as `get` or `client|list`. */
  byName(name: string): CommandEntry | undefined {
    return this.#byName.get(name);
  }

  byId(id: number): CommandEntry {
    return this.#byId[id];
  }
}

function toAcl(entry: CommandEntry): AclCommand {
  return {
    id: entry.id,
    name: entry.fullName,
    categories: entry.categories,
    subcommands: entry.subcommands.map(toAcl),
    isSubcommand: entry.container !== null,
  };
}
