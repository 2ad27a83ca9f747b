/**
 * Handles `holdfast.dev/unsafe-recover: "<shard>/<member>:<last entry>@<token>"`. With this annotation, an
 * administrator forces a shard that has permanently lost its majority to continue with one surviving member. The
 * condition that reports the loss contains the exact annotation to set. Pure.
 */
import { truncatedList } from '#api/truncated-list.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { CommandRun } from '#control/shards/actions.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import {
  type EndedCommand,
  type GivenCommand,
  newCommands,
  RECOVER,
  refusalText,
} from '#control/shards/commands.ts';
import { wereSlotsAssigned } from '#control/status/conditions.ts';
import {
  describeRemainder,
  planRecovery,
  remainderOf,
  type RecoveryPlan,
} from '#control/topology/recovery.ts';
import type { ShardView } from '#control/topology/shard.ts';

interface GivenRecovery {
  readonly command: CommandRun;
  readonly plan: RecoveryPlan;
}

function givenRecoveries(view: ClusterView): readonly GivenRecovery[] {
  const isMeant = ({ name }: GivenCommand): boolean => name === RECOVER;
  const { previous } = view.observed;
  const past = { owners: previous?.shards ?? [], wasWhole: wereSlotsAssigned(previous) };
  return newCommands(view.observed)
    .filter(isMeant)
    .map(({ name, token, argument }) => ({
      command: { name, token },
      plan: planRecovery(argument, view.shards, past),
    }));
}

export function recoveryActions(view: ClusterView): readonly Action[] {
  return givenRecoveries(view).flatMap(({ command, plan }): Action[] =>
    'member' in plan ? [{ type: 'recover', ...plan, command }] : [],
  );
}

/** Returns the recovery requests that are done or refused, with their results. */
export function endedRecoveries(view: ClusterView): readonly EndedCommand[] {
  return givenRecoveries(view).flatMap(({ command, plan }) => {
    if ('isDone' in plan) return [{ ...command, result: 'Done' }];
    return 'refused' in plan ? [{ ...command, result: refusalText(plan.refused) }] : [];
  });
}

/** Describes the surviving members of shards without a majority, and how an administrator can recover them. */
export function describeLoss(view: ClusterView, lost: readonly ShardView[]): string {
  const { commands = [] } = view.observed.previous ?? {};
  const used = new Set(commands.filter(({ name }) => name === RECOVER).map(({ token }) => token));
  let token = 1;
  while (used.has(String(token))) token++;
  const texts = lost.map((shard) => {
    const remainder = remainderOf(shard);
    if (remainder === null) return `shard ${shard.name} has lost its majority`;
    const instruction = (argument: string): string =>
      `annotate the MemoryCluster with holdfast.dev/${RECOVER}=${argument}@${token}`;
    return `shard ${shard.name} ${describeRemainder(remainder, shard.name, instruction)}`;
  });
  for (const { plan } of givenRecoveries(view)) {
    if ('waitsFor' in plan) texts.unshift(`the recovery request is waiting for ${plan.waitsFor}`);
  }
  return truncatedList(texts, '; ');
}
