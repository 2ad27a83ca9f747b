/** `holdfast failover`: switches the primary of a shard to another member. */
import { findCluster, KUBE_OPTIONS, withKube } from '#cli/kube.ts';
import { confirm, CONFIRM_OPTIONS, runOperation } from '#cli/operation.ts';
import { type Subcommand, UsageError } from '#cli/subcommand.ts';
import { listAt, stringAt } from '#kube/object.ts';

export const failover: Subcommand = {
  group: 'operate',
  summary: 'Switch the primary of a shard to a replica',
  synopsis: 'failover CLUSTER SHARD|MEMBER [--yes] [--no-wait]',
  description: [
    'Make a replica the primary of its shard. Name a shard to promote any of its replicas, or name the member to promote. Writes pause briefly during the switchover.',
  ],
  examples: ['failover shop 0001', 'failover shop shop-0001-002 --yes'],
  options: { ...KUBE_OPTIONS, ...CONFIRM_OPTIONS },
  async run(options, operands) {
    const [name, target, ...others] = operands;
    if (name === undefined || target === undefined || others.length > 0) {
      throw new UsageError('failover requires a cluster name and one shard or member');
    }
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      const shards = listAt(cluster, 'status', 'shards');
      const shard = shards.find(
        (one) => stringAt(one, 'name') === target || dataMembers(one).includes(target),
      );
      if (shard === undefined) {
        const known = shards.flatMap((one) => [stringAt(one, 'name'), ...dataMembers(one)]);
        throw new UsageError(
          `${name} has no shard or data member ${target}; choose one of ${known.join(', ')}`,
        );
      }
      const primary = stringAt(shard, 'primary');
      if (target === primary) throw new UsageError(`${target} is already the primary`);
      if (dataMembers(shard).length < 2) {
        throw new UsageError(
          `shard ${stringAt(shard, 'name')} has no replica to promote: increase spec.numReplicasPerShard`,
        );
      }
      await confirm(
        `A replica will take over from ${primary}, and writes will pause briefly.`,
        options,
      );
      const done = { Done: `a replica has taken over from ${primary}` };
      await runOperation(kube, cluster, 'failover', target, options, done);
    });
  },
};

function dataMembers(shard: unknown): string[] {
  return listAt(shard, 'members')
    .filter((member) => stringAt(member, 'kind') === 'data')
    .map((member) => stringAt(member, 'name'));
}
