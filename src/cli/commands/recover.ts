/** `holdfast recover`: forces a local shard that permanently lost its majority to continue with one member. */
import { type Subcommand, UsageError } from '#cli/subcommand.ts';
import { requestRecovery } from '#local/recovery.ts';
import { DATA_FLAG } from './local.ts';

export const recover: Subcommand = {
  group: 'local',
  summary: 'Force a shard that lost its majority to continue',
  synopsis: 'recover CLUSTER SHARD/MEMBER:ENTRY [--data DIR]',
  description: [
    'Force a local shard to continue with one surviving member after it has permanently lost its majority. Writes stored only on the lost disks are discarded.',
    'When a shard has no majority, `local` prints how much of the log each surviving member has. Copy `SHARD/MEMBER:ENTRY` from that output.',
  ],
  examples: ['recover shop 0001/shop-0001-001:1234'],
  options: { data: DATA_FLAG },
  run({ data = '.data' }, [cluster, survivor]) {
    if (survivor === undefined)
      throw new UsageError('recover requires CLUSTER and SHARD/MEMBER:ENTRY');
    if (!requestRecovery(String(data), cluster, survivor)) {
      throw new UsageError(
        `cluster ${cluster} not found in ${String(data)}: check the name and --data`,
      );
    }
    console.log(
      `Recovery of ${cluster} requested. "holdfast local" performs it, now or at its next start, and prints the result.`,
    );
    return Promise.resolve();
  },
};
