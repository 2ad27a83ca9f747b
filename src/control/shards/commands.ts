/**
 * Handles commands, such as a failover, that an administrator gives as annotations on the MemoryCluster:
 * `holdfast.dev/<command>: "<argument>@<token>"`. The token is any string that identifies the request. A command runs
 * once for each new token, and its result is recorded in `status.commands`. Pure.
 */
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { COMMANDS } from '#api/names.ts';
import { contentHash } from '#control/resources/content-hash.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Member } from '#control/topology/members.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { type CommandRun, type Switchover, switchoverAction } from './actions.ts';
import type { EventInput } from '#control/status/event.ts';

const PREFIX = 'holdfast.dev/';
export const RECOVER = 'unsafe-recover';
/** The commands that are implemented. */
export const IMPLEMENTED_COMMANDS = [
  'failover',
  'restart',
  'rebuild',
  'apply-now',
  'rotate-ca',
  'rotate-password',
  'revoke-password',
  RECOVER,
  'promote',
  'demote',
] as const satisfies readonly (typeof COMMANDS)[number][];
/** Maximum number of entries in `status.commands`. */
const KEPT_COMMANDS = 10;
const LONGEST_TOKEN = 63;
const LONGEST_RESULT = 253;
const OLDER_THAN_STATUS =
  'the annotation is older than the status of the cluster and may have run already; to run it, use a new token';

export type CommandsRun = MemoryClusterStatus['commands'];

export interface GivenCommand {
  readonly name: string;
  readonly argument: string;
  readonly token: string;
}

export interface EndedCommand extends CommandRun {
  readonly result: string;
}

export interface CommandSource {
  readonly object: Pick<KubeObject, 'metadata'>;
  /** The object's current status. */
  readonly previous: MemoryClusterStatus | undefined;
}

/** The commands that have not ended yet. */
export function newCommands(source: CommandSource): readonly GivenCommand[] {
  return annotated(source).filter(({ refusal }) => refusal === '');
}

function annotated({ object, previous }: CommandSource) {
  const { annotations = {} } = object.metadata;
  const done = previous?.commands ?? [];
  return IMPLEMENTED_COMMANDS.flatMap((name) => {
    const value = annotations[`${PREFIX}${name}`] ?? '';
    const at = value.lastIndexOf('@');
    const word = value.slice(at + 1);
    const token = shortenToken(word || value);
    if (value === '' || done.some((run) => run.name === name && run.token === token)) return [];
    // Without this check, a member name with no `@` would be read as a token and restart all members.
    const isWellFormed = word !== '' && (at >= 0 || name === 'apply-now');
    const malformed = isWellFormed ? '' : 'the value must be <argument>@<token>';
    // Only the status records which commands have run. A restored object has its old annotations, but no status.
    const refusal = previous === undefined ? OLDER_THAN_STATUS : malformed;
    return [{ name, argument: value.slice(0, Math.max(at, 0)), token, refusal }];
  });
}

/** Returns the commands that are malformed or may have run already. */
export function refusedCommands(source: CommandSource): readonly EndedCommand[] {
  return annotated(source).flatMap(({ name, token, refusal }) =>
    refusal === '' ? [] : [{ name, token, result: refusalText(refusal) }],
  );
}

/** Shortens a token to the schema's limit. A longer token would make every status update fail. */
function shortenToken(token: string): string {
  if (token.length <= LONGEST_TOKEN) return token;
  const hash = contentHash({ token });
  return token.slice(0, LONGEST_TOKEN - hash.length).toWellFormed() + hash;
}

/** Formats a refusal as a result for `status.commands`. */
export function refusalText(why: string): string {
  return `Refused: ${why}`.slice(0, LONGEST_RESULT);
}

/** Returns the result for `status.commands`, where `refusal` is '' after a success. */
export function resultText(refusal: string): string {
  return refusal === '' ? 'Done' : refusalText(refusal);
}

/**
 * Adds the commands that this process has run to the status. The observed status may be too old to record them, and
 * they would then run again.
 */
export function withCommands(
  status: MemoryClusterStatus,
  runs: Iterable<CommandsRun[number]>,
): MemoryClusterStatus {
  const missing = [...runs].filter(
    ({ name, token }) =>
      !status.commands.some((other) => other.name === name && other.token === token),
  );
  if (missing.length === 0) return status;
  return { ...status, commands: lastCommands([...status.commands, ...missing]) };
}

/** Keeps the most recent commands, and always the last one of each name: otherwise its annotation would run again. */
export function lastCommands(runs: CommandsRun): CommandsRun {
  const isLast = (run: CommandsRun[number]): boolean =>
    runs.findLast(({ name }) => name === run.name) === run;
  const others = runs.filter((run) => !isLast(run));
  const dropped = new Set(others.slice(0, Math.max(0, runs.length - KEPT_COMMANDS)));
  return runs.filter((run) => !dropped.has(run));
}

/** Returns Events for the commands that have ended since `before`. */
export function commandEvents(before: CommandsRun, runs: CommandsRun): readonly EventInput[] {
  return runs
    .filter(({ name, token }) => !before.some((run) => run.name === name && run.token === token))
    .map(({ name, token, result }): EventInput => {
      const note = `${name} @${token}: ${result}`;
      return result.startsWith('Refused')
        ? { type: 'Warning', reason: 'CommandRefused', action: 'Command', note }
        : { type: 'Normal', reason: 'CommandEnded', action: 'Command', note };
    });
}

export function failoverActions(
  source: CommandSource,
  shards: readonly ShardView[],
): readonly Switchover[] {
  return failovers(source, shards).filter((step) => 'type' in step);
}

/** Returns the {@link refusedCommands}, and failovers that are refused or need no action. */
export function endedCommands(
  source: CommandSource,
  shards: readonly ShardView[],
): readonly EndedCommand[] {
  return [
    ...refusedCommands(source),
    ...failovers(source, shards).filter((step) => 'result' in step),
  ];
}

/**
 * Plans `failover` commands: a switchover in the named shard or, if the argument names a member, to that member. A
 * command that is impossible now is refused, because it would otherwise run unexpectedly once it becomes possible.
 */
function failovers(
  source: CommandSource,
  shards: readonly ShardView[],
): readonly (Switchover | EndedCommand)[] {
  return newCommands(source).flatMap(({ name, argument, token }): (Switchover | EndedCommand)[] => {
    if (name !== 'failover') return [];
    const command = { name, token };
    const refused = (why: string): EndedCommand[] => [{ ...command, result: refusalText(why) }];
    const named = shards
      .flatMap(({ members, departed }) => members.filter((one) => !departed.includes(one.name)))
      .filter((member) => member.kind === 'data' && [member.name, member.shard].includes(argument));
    const shard = shards.find((one) => one.name === named.at(0)?.shard);
    if (shard === undefined) return refused(`there is no shard or data member "${argument}"`);
    const { primary } = shard;
    if (primary === undefined) return [];
    if (argument === primary.name) return [{ ...command, result: 'Done' }];
    const candidates = named.filter((member) => member.name !== primary.name);
    if (candidates.length === 0) return refused(`shard ${shard.name} has no replica`);
    const ids = candidates.flatMap(({ status }) => status?.memberId ?? []);
    if (ids.length === 0) return refused(`no response from ${candidates[0].name}`);
    return [switchoverAction(primary, argument === shard.name ? '' : ids[0], command)];
  });
}

/** Returns the members that a list of members and shards selects, or a refusal. An empty list selects all. */
export function selectMembers(
  argument: string,
  all: readonly Member[],
): readonly Member[] | string {
  if (argument === '') return all;
  const requested = new Set(argument.split(',').map((word) => word.trim()));
  const [unknown] = requested.difference(new Set(all.flatMap(({ name, shard }) => [name, shard])));
  if (unknown === undefined) {
    return all.filter(({ name, shard }) => requested.has(name) || requested.has(shard));
  }
  const known = truncatedList(all.map(({ name }) => name));
  return `there is no member or shard "${unknown}"; the members are ${known}`;
}
