/**
 * Watches every command that a member runs, and every key that it reads or changes. The rules do not use key specs, so
 * they also catch a spec that is wrong:
 *
 * - no invariant fires, even if the exception is caught;
 * - a command does not throw, and writes exactly one well-formed reply;
 * - a key is used in the table of its own slot, which the shard owns, and in the connection's database;
 * - the user may access the key, and may write it if it changes;
 * - only a writing command changes a key, and not while a slot migration holds writes back;
 * - the rules of change capture hold (captures.ts).
 */
import { NEWEST_ENGINE_VERSION } from '#base/engine-version.ts';
import { latin1 } from '#base/bytes.ts';
import { InvariantError } from '#base/invariant.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { KEY_READ, KEY_WRITE } from '#protocol/acl/selector.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { clientNameStart, physicalDbOfKey, tableOf } from '#storage/keyspace/databases.ts';
import type { KeyspacePort } from '#engine/commands/keyspace-port.ts';
import { Store } from '#storage/keyspace/store.ts';
import { Runner } from '#node/session/runner.ts';
import type { Member } from '#node/shard/member.ts';
import { checkReservedKey, reportCaptureViolationsTo } from './captures.ts';
import { endOfReply } from './replies.ts';
import { FATAL_CALL, SLOW_CALL } from './scripts.ts';

/** Commands whose key can be in another database. */
const ACROSS_DATABASES = new Set(['copy', 'move']);

/** Commands that write no reply, several replies, or pending pushes before their reply. */
const OWN_FRAMING = /subscribe$|^(reply|monitor|exec|tracking|reset|hello)$/;

/** The run that is being watched. */
export interface Watcher {
  memberOf(keyspace: KeyspacePort): Member;
  violation(rule: string, command: readonly string[]): void;
  /** Called after a command has run. `reply` is the start of its reply, or the whole reply for a serialized value. */
  ran(fullName: string, reply: string): void;
  /** Called to make the running script use up its time slice. */
  scriptTakesLong(): void;
}

interface Running {
  readonly context: CommandContext;
  readonly spec: CommandSpec;
  readonly physicalDb: number;
  /** The stored name of the last key that the command looked up. */
  key: Uint8Array | null;
}

let watcher: Watcher | null = null;
let running: Running | null = null;

export function watchWith(next: Watcher | null): void {
  watcher = next;
  running = null;
  reportCaptureViolationsTo((rule) => watcher?.violation(rule, []));
}

function violation(rule: string, context: CommandContext): void {
  const { given } = context;
  watcher?.violation(
    rule,
    Array.from({ length: given.count }, (_, i) => given.latin1(i)),
  );
}

function watched<T>(context: CommandContext, spec: CommandSpec, run: () => T): T {
  const outer = running;
  const { awaitedBatch } = context.keyspace;
  running = { context, spec, physicalDb: context.physicalDb, key: null };
  context.keyspace.awaitedBatch = awaitedBatch;
  try {
    return run();
  } catch (error) {
    // The runner and scripts turn some exceptions into error replies.
    violation(`a command does not throw: ${(error as Error).stack}`, context);
    throw error;
  } finally {
    running = outer;
  }
}

function checkReply(
  context: CommandContext,
  spec: CommandSpec,
  fullName: string,
  from: number,
): void {
  const { bytes, length, overflowed } = context.reply;
  const { scripts, session } = context as Runner;
  if (overflowed || session.blocked || (scripts.paused && spec.keys.length > 0)) return;
  if (!OWN_FRAMING.test(spec.name) && endOfReply(bytes, from, length) !== length) {
    violation(
      `a command writes one reply: ${latin1(bytes, from, Math.min(length, from + 200))}`,
      context,
    );
  }
  const isPayload = spec.name === 'dump' && length - from < 10_000;
  watcher?.ran(fullName, latin1(bytes, from, isPayload ? length : Math.min(length, from + 1)));
}

function withChecks(spec: CommandSpec, prefix = ''): CommandSpec {
  const fullName = prefix + spec.name;
  const { run, subcommands } = spec;
  const parts =
    subcommands === undefined
      ? spec
      : { ...spec, subcommands: subcommands.map((one) => withChecks(one, `${fullName}|`)) };
  if (run === undefined) return parts;
  const checked = (context: CommandContext): void => {
    const from = context.reply.length;
    const { scripts } = context as Runner;
    if (scripts.running && spec.name === SLOW_CALL) watcher?.scriptTakesLong();
    if (scripts.running && spec.name === FATAL_CALL) {
      scripts.kill(scripts.current?.functionName === null ? 'script' : 'function');
    }
    watched(context, spec, () => run(context));
    checkReply(context, spec, fullName, from);
  };
  return { ...parts, run: checked };
}

/** Every command of the newest engine version, wrapped with the checks. */
export const WATCHED_COMMANDS = new CommandIndex(
  admittedCommands(false, NEWEST_ENGINE_VERSION).map((spec) => withChecks(spec)),
);

function mayAccess({ context }: Running, key: Uint8Array, access: number): boolean {
  const start = clientNameStart(key, 0, key.length);
  return context.session.user.selectors.some((one) =>
    one.allowsKey(key, start, key.length, access),
  );
}

function checkLookUp(now: Running, key: Uint8Array, usedTable: number): string | null {
  const table = tableOf(key, 0, key.length);
  if (usedTable !== table) return 'a key is in the table of its slot';
  if (table < SLOT_COUNT && !watcher?.memberOf(now.context.keyspace).host.owns(table)) {
    return 'the shard owns the slot of a key';
  }
  if (
    physicalDbOfKey(key, 0, key.length) !== now.physicalDb &&
    !ACROSS_DATABASES.has(now.spec.name)
  ) {
    return 'a key is in the database of its connection';
  }
  return mayAccess(now, key, 0) ? checkCapture(now, key, false) : 'the user may access the key';
}

function checkCapture({ context, spec }: Running, key: Uint8Array, isChange: boolean) {
  const name = latin1(key, clientNameStart(key, 0, key.length));
  const { keyspace, session } = context;
  return checkReservedKey(keyspace.captures, session.user, spec.name, name, isChange);
}

function checkChange(now: Running, key: Uint8Array): string | null {
  const { flags } = now.spec;
  // PFCOUNT caches its result in the value.
  if (flags.includes('may_replicate')) return null;
  if (!flags.includes('write')) return 'only a writing command changes a key';
  // As in Redis, read permission is enough to consume a stream as a member of a group.
  const access = now.spec.name === 'xreadgroup' ? KEY_READ : KEY_WRITE;
  if (!mayAccess(now, key, access)) return 'the user may write the key';
  const { host } = watcher?.memberOf(now.context.keyspace) ?? {};
  return host?.gate.holdsWrites(tableOf(key, 0, key.length))
    ? 'no key changes in a held slot'
    : checkCapture(now, key, true);
}

function report(now: Running, key: Uint8Array, rule: string | null): void {
  if (rule !== null) violation(`${rule}: ${JSON.stringify(latin1(key))}`, now.context);
}

const original = <T extends object, K extends keyof T>(prototype: T, name: K): T[K] =>
  prototype[name];
const [note, removeFor] = [
  original(Store.prototype, 'note'),
  original(Store.prototype, 'removeFor'),
];
const retry = original(Runner.prototype, 'retry');

// Scripts turn any exception into an error reply, so invariant errors are detected when they are constructed.
Object.setPrototypeOf(
  InvariantError,
  class extends Error {
    constructor(message: string) {
      super(message);
      if (running !== null) violation(this.stack ?? message, running.context);
    }
  },
);

for (const name of ['locate', 'locateKey'] as const) {
  const locate = original(Store.prototype, name);
  Store.prototype[name] = function (bytes, start, end) {
    const record = locate.call(this, bytes, start, end);
    // FLUSHALL, SWAPDB and the rollback of a script work on the whole keyspace.
    if (running?.spec.keys.length && running.spec.group !== 'scripting') {
      running.key = bytes.slice(start, end);
      report(running, running.key, checkLookUp(running, running.key, this.slot));
    }
    return record;
  };
}

Store.prototype.note = function () {
  if (this.recording && running?.key)
    report(running, running.key, checkChange(running, running.key));
  return note.call(this);
};

// Expiry and eviction are not the command's own changes.
Store.prototype.removeFor = function (effect, event) {
  const outer = running;
  running = null;
  removeFor.call(this, effect, event);
  running = outer;
};

Runner.prototype.retry = function (session, command, entry) {
  const tryAnswer = (context: CommandContext): boolean =>
    watched(context, entry.spec, () => command.tryAnswer(context));
  return retry.call(
    this,
    session,
    { awaits: command.awaits, onTimeout: () => {}, tryAnswer },
    entry,
  );
};
