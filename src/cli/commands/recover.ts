/** `holdfast recover`: a shard that lost its majority for good goes on with one member that is left. */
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
    if (order === undefined) throw new UsageError('recover needs a CLUSTER and who goes on');
    if (!orderRecovery(String(data), cluster, order)) {
      throw new UsageError(`there is no cluster ${cluster} in ${String(data)}`);
    }
    console.log(
      `holdfast local, which runs ${cluster} or will, has the order and says what comes of it`,
    );
    return Promise.resolve();
  },
};
