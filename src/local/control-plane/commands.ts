/** Runs the operations that annotations request on a local cluster. Each token runs once. */
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { NodeClientError } from '#clients/admin/errors.ts';
import { switchoverAction } from '#control/shards/actions.ts';
import {
  type CommandsRun,
  endedCommands,
  failoverActions,
  type GivenCommand,
  newCommands,
  refusalText,
  selectMembers,
} from '#control/shards/commands.ts';
import { sendAction } from '#control/shards/send.ts';
import { nextRolloutStep } from '#control/topology/rollout.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { timestamp } from './file-store.ts';

type Outcome = Pick<CommandsRun[number], 'result' | 'refusedWriteMs'>;
type Running = NonNullable<MemoryClusterStatus['runningCommands']>[number];
/** The outcome of an operation, or the members that it has not restarted yet. */
type Progress = Outcome | Pick<Running, 'members'>;

/** Performs one step of each operation. Returns the new entries of `status.commands`, and `status.runningCommands`. */
export async function runCommands(
  object: MemoryCluster,
  cluster: LocalCluster,
): Promise<{ ended: CommandsRun; running: readonly Running[] }> {
  const source = { object, previous: object.status };
  const shards = cluster.observation?.shards ?? [];
  const ended: Omit<CommandsRun[number], 'time'>[] = [...endedCommands(source, shards)];
  const running: Running[] = [];
  const attempt = async (
    { name, token }: Pick<Running, 'name' | 'token'>,
    step: Promise<Progress>,
  ): Promise<void> => {
    const progress = await step.catch(refusedByMember);
    if ('members' in progress) running.push({ name, token, ...progress });
    else ended.push({ name, token, ...progress });
  };
  for (const action of failoverActions(source, shards)) {
    if (action.command === null) continue;
    const step = sendAction(cluster.clientOf(action.member), action);
    await attempt(
      action.command,
      step.then(({ refusedWriteMs }) => ({ result: 'Done', refusedWriteMs: refusedWriteMs ?? 0 })),
    );
  }
  for (const command of newCommands(source).filter(({ name }) => name !== 'failover')) {
    const begun = object.status?.runningCommands?.find(
      ({ name, token }) => name === command.name && token === command.token,
    );
    await attempt(
      command,
      begun === undefined ? begin(command, cluster) : restartNext(begun, cluster),
    );
  }
  return { ended: ended.map((run) => ({ ...run, time: timestamp() })), running };
}

async function begin({ name, argument }: GivenCommand, cluster: LocalCluster): Promise<Progress> {
  if (name === 'apply-now') {
    cluster.applyDeferredEviction();
    return { result: 'Done' };
  }
  if (name === 'promote' || name === 'demote')
    return refused(`in local mode, run "holdfast ${name}" with --data`);
  if (name !== 'restart') return refused('local mode does not support this operation');
  const chosen = selectMembers(argument, cluster.members());
  if (typeof chosen === 'string') return refused(chosen);
  return { members: chosen.map((member) => ({ name: member.name, uid: '' })) };
}

async function restartNext({ members: left }: Running, cluster: LocalCluster): Promise<Progress> {
  const shards = cluster.observation?.shards ?? [];
  const next = nextRolloutStep(
    shards
      .flatMap(({ members }) => members)
      .map(({ name, shard, status }) => ({
        name,
        shard,
        role: status?.role ?? 'unformed',
        healthy: status?.ready === true,
        current: !left.some((member) => member.name === name),
      })),
  );
  if (next.step === 'done') return { result: 'Done' };
  const keys = cluster.observation?.definition.encryptionKey ?? null;
  if (next.step === 'wait' || cluster.keys.restartBlocker(keys) !== '') return { members: left };
  const primary = shards.find((shard) => shard.primary?.name === next.member)?.primary;
  if (next.switchover && primary !== undefined) {
    await sendAction(cluster.clientOf(primary.name), switchoverAction(primary));
  }
  await cluster.restart(next.member);
  return { members: left.filter(({ name }) => name !== next.member) };
}

function refusedByMember(error: unknown): Outcome {
  if (error instanceof NodeClientError) return refused(error.message);
  throw error;
}

function refused(why: string): Outcome {
  return { result: refusalText(why) };
}
