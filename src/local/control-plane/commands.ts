/** Runs the operations that annotations request on a local cluster. Each token runs once. */
import { NodeClientError } from '#clients/admin/errors.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { COMMANDS } from '#api/names.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { type CommandsRun, refusalText } from '#operator/controllers/memorycluster/commands.ts';
import { contentHash } from '#control/resources/content-hash.ts';
import { timestamp } from './file-store.ts';
import { restartNext } from './restart.ts';

/** The limit of the schema. */
const MAX_TOKEN_LENGTH = 63;

type Outcome = Pick<CommandsRun[number], 'result' | 'refusedWriteMs'>;
type Running = NonNullable<MemoryClusterStatus['runningCommands']>[number];
/** The outcome of an operation, or the members that it has not restarted yet. */
type Progress = Outcome | Pick<Running, 'members'>;

/** Performs one step of each operation. Returns the new entries of `status.commands`, and `status.runningCommands`. */
export async function runCommands(
  { metadata, status }: MemoryCluster,
  cluster: LocalCluster,
): Promise<{ ended: CommandsRun; running: readonly Running[] }> {
  const ended: CommandsRun[number][] = [];
  const running: Running[] = [];
  for (const name of COMMANDS) {
    const value = metadata.annotations?.[`holdfast.dev/${name}`] ?? '';
    const at = value.lastIndexOf('@');
    const word = value.slice(at + 1) || value;
    const token = word.length > MAX_TOKEN_LENGTH ? contentHash({ word }) : word;
    if (value === '' || status?.commands.some((run) => run.name === name && run.token === token))
      continue;
    const begun = status?.runningCommands?.find((one) => one.name === name && one.token === token);
    const progress = await run(name, value.slice(0, Math.max(at, 0)), cluster, begun);
    if ('members' in progress) running.push({ name, token, ...progress });
    else ended.push({ name, token, ...progress, time: timestamp() });
  }
  return { ended, running };
}

async function run(
  name: string,
  argument: string,
  cluster: LocalCluster,
  begun: Running | undefined,
): Promise<Progress> {
  // Local mode has no maintenance window, so no change is ever deferred.
  if (name === 'apply-now') return { result: 'Done' };
  if (name === 'promote' || name === 'demote')
    return refused(`in local mode, run "holdfast ${name}" with --data`);
  try {
    if (name === 'failover') return await failover(argument, cluster);
    if (name === 'restart') return await restart(argument, cluster, begun);
    return refused('local mode does not support this operation');
  } catch (error) {
    if (error instanceof NodeClientError) return refused(error.message);
    throw error;
  }
}

async function failover(argument: string, cluster: LocalCluster): Promise<Outcome> {
  const named = cluster
    .members()
    .filter(({ kind, name, shard }) => kind === 'data' && [name, shard].includes(argument));
  if (named.length === 0) return refused(`there is no shard or data member "${argument}"`);
  const [{ shard }] = named;
  if (argument === shard && named.length === 1) return refused(`shard ${shard} has no replica`);
  if (argument === (await cluster.primaryOf(shard))) return { result: 'Done' };
  const target = argument === shard ? undefined : (await cluster.statusOf(argument)).memberId;
  const { refusedWriteMs } = await cluster.switchover(shard, target);
  return { result: 'Done', refusedWriteMs };
}

async function restart(
  argument: string,
  cluster: LocalCluster,
  begun: Running | undefined,
): Promise<Progress> {
  if (begun !== undefined) {
    const left = begun.members.map(({ name }) => name);
    return left.length === 0 ? { result: 'Done' } : pending(await restartNext(cluster, left));
  }
  const all = cluster.members().map(({ name }) => name);
  const chosen = argument === '' ? all : argument.split(',');
  const unknown = chosen.find((name) => !all.includes(name));
  return unknown === undefined ? pending(chosen) : refused(`there is no member "${unknown}"`);
}

function pending(names: readonly string[]): Progress {
  return { members: names.map((name) => ({ name, uid: '' })) };
}

function refused(why: string): Outcome {
  return { result: refusalText(why) };
}
