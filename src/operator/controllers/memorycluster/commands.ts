/**
 * Commands given as annotations on the MemoryCluster, `holdfast.dev/<command>: "<argument>@<token>"`. Each token
 * is run once; what came of it is in status.commands. Pure.
 */
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { EventInput } from '#operator/runtime/recorder.ts';
import { contentHash } from '#operator/resources/content-hash.ts';
import type { COMMANDS } from '#api/names.ts';
import type { Action, CommandRun } from './actions.ts';
import type { ClusterView } from './cluster-view.ts';

const PREFIX = 'holdfast.dev/';
/** See recovery.ts. */
export const RECOVER = 'unsafe-recover';
/** Those that are carried out so far. */
export const WORKING = [
  'failover',
  'restart',
  'rebuild',
  'apply-now',
  RECOVER,
] as const satisfies readonly (typeof COMMANDS)[number][];
/** As many as status.commands holds. */
const KEPT_COMMANDS = 10;
const LONGEST_TOKEN = 63;
const LONGEST_RESULT = 253;

export type CommandsRun = MemoryClusterStatus['commands'];

export interface GivenCommand {
  readonly name: string;
  readonly argument: string;
  readonly token: string;
}

export interface EndedCommand extends CommandRun {
  readonly result: string;
}

/** The commands that have not ended yet. */
export function newCommands(view: ClusterView): readonly GivenCommand[] {
  return annotated(view).filter(({ isWellFormed }) => isWellFormed);
}

function annotated({ observed }: ClusterView) {
  const { annotations = {} } = observed.object.metadata;
  const done = observed.previous?.commands ?? [];
  return WORKING.flatMap((name) => {
    const value = annotations[`${PREFIX}${name}`] ?? '';
    const at = value.lastIndexOf('@');
    const word = value.slice(at + 1);
    const token = fitted(word || value);
    if (value === '' || done.some((run) => run.name === name && run.token === token)) return [];
    // Taken for a token, the name of one member would restart all.
    const isWellFormed = word !== '' && (at >= 0 || name === 'apply-now');
    return [{ name, argument: value.slice(0, Math.max(at, 0)), token, isWellFormed }];
  });
}

/** With a longer token no status could be written any more. */
function fitted(token: string): string {
  if (token.length <= LONGEST_TOKEN) return token;
  const hash = contentHash({ token });
  return token.slice(0, LONGEST_TOKEN - hash.length).toWellFormed() + hash;
}

/** As `status.commands` has it. */
export function refusalText(why: string): string {
  return `Refused: ${why}`.slice(0, LONGEST_RESULT);
}

/**
 * The status with commands that this process has run. What was observed may be older than their note in the status:
 * from that alone a command would be run again.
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

/** The last ones; also the last of each name, or its annotation would be new again. */
export function lastCommands(runs: CommandsRun): CommandsRun {
  const isLast = (run: CommandsRun[number]): boolean =>
    runs.findLast(({ name }) => name === run.name) === run;
  const others = runs.filter((run) => !isLast(run));
  const dropped = new Set(others.slice(0, Math.max(0, runs.length - KEPT_COMMANDS)));
  return runs.filter((run) => !dropped.has(run));
}

/** Of the commands that have ended since `before`. */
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

export function commandActions(view: ClusterView): readonly Action[] {
  return failovers(view).filter((step) => 'type' in step);
}

/** Commands that cannot be read, and failovers for which nothing is to be done. */
export function endedCommands(view: ClusterView): readonly EndedCommand[] {
  const result = refusalText('the value must be <argument>@<token>');
  const malformed = annotated(view).filter(({ isWellFormed }) => !isWellFormed);
  return [
    ...malformed.map(({ name, token }) => ({ name, token, result })),
    ...failovers(view).filter((step) => 'result' in step),
  ];
}

/**
 * The primary of the shard that the argument names hands over; to the member that the argument names, when it names
 * one. What cannot be done is refused, or it would happen on the day when it can.
 */
function failovers(view: ClusterView): readonly (Action | EndedCommand)[] {
  return newCommands(view).flatMap(({ name, argument, token }): (Action | EndedCommand)[] => {
    if (name !== 'failover') return [];
    const command = { name, token };
    const refused = (why: string): EndedCommand[] => [{ ...command, result: refusalText(why) }];
    const named = view.members.filter(
      (member) => member.kind === 'data' && [member.name, member.shard].includes(argument),
    );
    const shard = view.shards.find((one) => one.name === named.at(0)?.shard);
    if (shard === undefined) return refused(`there is no shard or data member "${argument}"`);
    const { primary } = shard;
    if (primary === undefined) return [];
    if (argument === primary.name) return [{ ...command, result: 'Done' }];
    const heirs = named.filter((member) => member.name !== primary.name);
    if (heirs.length === 0) return refused(`shard ${shard.name} has no replica`);
    const ids = heirs.flatMap(
      (heir) => view.observed.members.get(heir.name)?.status?.memberId ?? [],
    );
    if (ids.length === 0) return refused(`no answer from ${heirs[0].name}`);
    const target = argument === shard.name ? '' : ids[0];
    const { configIndex, term } = primary.status;
    return [{ type: 'hand-over', member: primary.name, configIndex, term, target, command }];
  });
}
