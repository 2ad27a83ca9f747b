/** The buttons that request a failover or a restart. */
import type { ReactNode } from 'react';
import type { Action, ObjectName } from '#console/protocol/objects.ts';
import { useDenial, useWrite } from '#console/ui/api/hooks.ts';
import { ConfirmAction } from '#console/ui/components/confirm-action.tsx';
import type { ShardView } from '#management/model/cluster.ts';

export function useClusterDenial(action: Action, { namespace, name }: ObjectName): string | null {
  return useDenial(action, { namespace, object: { kind: 'MemoryCluster', name } });
}

function failoverBlocker({ members }: ShardView): string | null {
  const roles = members.filter(({ state }) => state !== 'unreachable').map(({ role }) => role);
  if (!roles.includes('primary')) return 'The shard must elect a primary first.';
  return roles.includes('replica') ? null : 'The shard has no replica to promote.';
}

export function FailoverAction({ id, shard }: { id: ObjectName; shard: ShardView }): ReactNode {
  const failover = useWrite('failover');
  const denial = useClusterDenial('failover', id);
  return (
    <ConfirmAction
      verb="Fail over"
      title={`Fail over shard ${shard.name}`}
      name={id.name}
      denial={denial ?? failoverBlocker(shard)}
      button={{ size: 'compact-xs' }}
      run={(confirmation) => failover.mutateAsync({ ...id, target: shard.name, confirmation })}
    >
      A replica becomes the primary of this shard. Writes pause briefly during the switchover.
    </ConfirmAction>
  );
}

export function RestartAction({ id }: { id: ObjectName }): ReactNode {
  const restart = useWrite('restart');
  const denial = useClusterDenial('restart', id);
  return (
    <ConfirmAction
      verb="Restart"
      title={`Restart ${id.name}`}
      name={id.name}
      denial={denial}
      run={(confirmation) => restart.mutateAsync({ ...id, confirmation })}
    >
      The members restart one at a time, and their clients must reconnect. A shard without a replica
      is unavailable while its primary restarts.
    </ConfirmAction>
  );
}
