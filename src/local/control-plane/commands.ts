/** Runs the operations that annotations request on a local cluster. Each token runs once. */
import { NodeClientError } from '#admin-client/errors.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import { COMMANDS } from '#api/names.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { type CommandsRun, refusalText } from '#operator/controllers/memorycluster/commands.ts';
import { contentHash } from '#operator/resources/content-hash.ts';
import { timestamp } from './file-store.ts';

/** The limit of the schema. */
const MAX_TOKEN_LENGTH = 63;

type Outcome = Pick<CommandsRun[number], 'result' | 'refusedWriteMs'>;

/** Returns the entries to add to `status.commands`. */
export async function runCommands(
  { metadata, status }: MemoryCluster,
  cluster: LocalCluster,
): Promise<CommandsRun> {
  const ended: CommandsRun[number][] = [];
  for (const name of COMMANDS) {
    const value = metadata.annotations?.[`holdfast.dev/${name}`] ?? '';
    const at = value.lastIndexOf('@');
    const word = value.slice(at + 1) || value;
    const token = word.length > MAX_TOKEN_LENGTH ? contentHash({ word }) : word;
    if (value === '' || status?.commands.some((run) => run.name === name && run.token === token))
      continue;
    const outcome = await run(name, value.slice(0, Math.max(at, 0)), cluster);
    ended.push({ name, token, ...outcome, time: timestamp() });
  }
  return ended;
}

async function run(name: string, argument: string, cluster: LocalCluster): Promise<Outcome> {
  // Local mode has no maintenance window, so no change is ever deferred.
  if (name === 'apply-now') return { result: 'Done' };
  if (name !== 'failover') return refused('local mode does not support this operation');
  try {
    return await failover(argument, cluster);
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

function refused(why: string): Outcome {
  return { result: refusalText(why) };
}
