/** `holdfast failover`: switches the primary of a shard to another member. */
import { listAt, stringAt } from '#kube/object.ts';
import { COMMAND_OPTIONS, confirm, giveCommand } from '#cli/command.ts';
import { findCluster, KUBE_OPTIONS, withKube } from '#cli/kube.ts';
import { UsageError, type Verb } from '#cli/verb.ts';

export const failover: Verb = {
  synopsis: 'failover CLUSTER SHARD|MEMBER [--yes] [--no-wait]',
  help: `failover has the primary of a shard hand over: to MEMBER, where one is named. Writes wait for some milliseconds.

  -y, --yes        does not ask before
  --no-wait        does not wait for the end
`,
  options: { ...KUBE_OPTIONS, ...COMMAND_OPTIONS },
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
      await giveCommand(kube, cluster, 'failover', target, options, done);
    });
  },
};

function dataMembers(shard: unknown): string[] {
  return listAt(shard, 'members')
    .filter((member) => stringAt(member, 'kind') === 'data')
    .map((member) => stringAt(member, 'name'));
}
