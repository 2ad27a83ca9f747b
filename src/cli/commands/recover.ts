/** `holdfast recover`: forces a local shard that permanently lost its majority to continue with one member. */
import { orderRecovery } from '#local/recovery.ts';
import { UsageError, type Verb } from '#cli/verb.ts';

export const recover: Verb = {
  synopsis: 'recover CLUSTER SHARD/MEMBER:ENTRY [--data DIR]',
  help: `recover has a shard of a local cluster go on with one member when the disks of most others are lost for good. What
only those had is lost. local says when a shard has no majority, and which member has how much of its log.

  SHARD/MEMBER:ENTRY  as local says it, such as 0001/shop-0001-001:1234
`,
  options: { data: { type: 'string' } },
  run({ data = '.data' }, [cluster, order]) {
    if (order === undefined)
      throw new UsageError('recover requires CLUSTER and SHARD/MEMBER:ENTRY');
    if (!orderRecovery(String(data), cluster, order)) {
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
