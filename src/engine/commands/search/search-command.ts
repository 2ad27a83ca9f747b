/**
 * Builds the spec of an FT command from a task that may take many steps and wait for other shards. The client is
 * blocked meanwhile, unless the task completes at once.
 */
import { invariant } from '#base/invariant.ts';
import { defineCommand } from '#engine/commands/define.ts';
import { KEY_READ } from '#protocol/acl/selector.ts';
import { answerOrBlock } from '#engine/commands/blocked-command.ts';
import { mayUsePrefixes } from '#engine/commands/permissions.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { type Argument, copyArgument, stringOf } from '#engine/search/argument.ts';
import type { Catalog, IndexDefinition } from '#engine/search/catalog/catalog.ts';
import type { CatalogChange } from '#engine/search/catalog/changes.ts';
import type { Coordinator } from '#engine/search/distributed/coordinator.ts';
import type { Job, Task } from '#engine/search/distributed/job.ts';
import { SearchError } from '#engine/search/errors.ts';
import type { IndexSchema } from '#engine/search/schema/schema.ts';

const MAX_COMMAND_BYTES = 1024 * 1024;
const MAX_ARGUMENTS = 16_384;

/** Writes the reply when the task has ended. */
export type Answer = (context: CommandContext) => void;

export interface SearchCall {
  /** The whole command. */
  readonly args: readonly Argument[];
  readonly catalog: Catalog;
  readonly job: Job;
  readonly coordinator: Coordinator;
  /** Returns true if the user has this access to every key that the schema's prefixes can match. */
  permits(schema: IndexSchema, access?: number): boolean;
}

interface SearchCommand extends Pick<CommandSpec, 'name' | 'arity' | 'summary' | 'complexity'> {
  /** The default is `readonly`. */
  readonly flags?: CommandSpec['flags'];
  /** The names of the required arguments. */
  readonly operands: readonly string[];
  task(call: SearchCall): Task<Answer> | Answer;
}

class AccessDeniedError extends SearchError {}

/** The flags of a command that changes the catalog. It waits for commits, so it cannot be part of an atomic unit. */
export const CHANGES_CATALOG = ['write', 'noscript', 'no_multi'] as const;

export function searchCommand(command: SearchCommand): CommandSpec {
  const { name, arity, summary, complexity, flags = ['readonly'], operands } = command;
  const required = operands.map((operand) => ({ name: operand, type: 'string' }) as const);
  const options = { name: 'option', type: 'string', flags: ['optional', 'multiple'] } as const;
  return defineCommand({
    name,
    arity,
    group: 'search',
    since: '1.0.0',
    summary,
    complexity,
    flags,
    categories: ['search'],
    keys: [],
    scope: 'keys',
    arguments: arity < 0 ? [...required, options] : required,
    run: (context) => run(context, command),
  });
}

export function requireAccess(call: SearchCall, schema: IndexSchema, access = KEY_READ): void {
  if (call.permits(schema, access)) return;
  throw new AccessDeniedError(
    'NOPERM No permissions to access all keys with the prefixes of the index',
  );
}

/** Resolves the index name or alias in argument `at`. The user must be allowed to read its keys. */
export function indexAt(call: SearchCall, at: number): IndexDefinition {
  const index = call.catalog.require(stringOf(call.args[at]));
  requireAccess(call, index.schema);
  return index;
}

export function* changeCatalog(
  { coordinator, job }: SearchCall,
  change: CatalogChange,
): Task<Answer> {
  yield* coordinator.changeCatalog(job, change);
  return ({ reply }) => reply.ok();
}

function run(context: CommandContext, command: SearchCommand): void {
  const { given, session, node, reply } = context;
  if (session.database !== 0) {
    reply.error('ERR search indexes exist only in database 0');
    return;
  }
  if (given.count > MAX_ARGUMENTS || given.totalBytes > MAX_COMMAND_BYTES) {
    reply.error(
      `ERR a search command can have at most ${MAX_ARGUMENTS} arguments and ${MAX_COMMAND_BYTES} bytes`,
    );
    return;
  }
  const entry = node.commands.find(given);
  invariant(entry !== undefined, 'a running command is in the table');
  const args: Argument[] = [];
  for (let at = 0; at < given.count; at++)
    args.push(copyArgument(given.bytes, given.start(at), given.end(at)));
  const firstArgument = given.count > 1 ? given.text(1) : '';
  const permits = ({ prefixes }: IndexSchema, access = KEY_READ): boolean =>
    mayUsePrefixes(session.user, entry, firstArgument, prefixes, access);
  const { coordinator } = node.search;
  const started = node.search.startCommand(session, given.totalBytes, (job) =>
    coordinator.withCatalog(job, (catalog) =>
      answerOf(command, { args, catalog, job, coordinator, permits }),
    ),
  );
  const tryAnswer = (current: CommandContext): boolean => {
    const { outcome } = started;
    if (outcome instanceof AccessDeniedError) session.logDenied('key', entry, current.given, 1);
    if (outcome instanceof SearchError) current.reply.error(outcome.message);
    else outcome?.(current);
    return outcome !== null;
  };
  const onTimeout = (current: CommandContext): void => {
    started.cancel();
    tryAnswer(current);
  };
  answerOrBlock(context, { awaits: started, tryAnswer, onTimeout }, 0);
}

function* answerOf(command: SearchCommand, call: SearchCall): Task<Answer> {
  const started = command.task(call);
  return typeof started === 'function' ? started : yield* started;
}
