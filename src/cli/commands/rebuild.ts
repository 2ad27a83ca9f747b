/** `holdfast rebuild`: replaces a member's volume with an empty one, which is filled from the rest of its shard. */
import { findCluster, KUBE_OPTIONS, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { chooseMembers, confirm, CONFIRM_OPTIONS, runMemberOperation } from '#cli/operation.ts';
import { type Subcommand, UsageError } from '#cli/subcommand.ts';
import { listAt, stringAt } from '#kube/object.ts';

export const rebuild: Subcommand = {
  group: 'operate',
  summary: 'Replace the volume of a member and resynchronize its data',
  synopsis: 'rebuild CLUSTER MEMBER [--yes] [--no-wait]',
  description: [
    'Give a member a new, empty volume. It rejoins its shard as a new member and copies all data from the other members. The operator refuses the request if the shard cannot spare the member. The old claim is deleted afterward if `storage.reclaimPolicy` is `Delete`.',
  ],
  examples: ['rebuild shop shop-0001-002'],
  options: { ...KUBE_OPTIONS, ...CONFIRM_OPTIONS },
  async run(options, operands) {
    const [name, member, ...others] = operands;
    if (name === undefined || member === undefined || others.length > 0) {
      throw new UsageError('rebuild requires a cluster name and one member');
    }
    const asJson = wantsJson(options);
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      chooseMembers(cluster, [member]);
      const isAlone = listAt(cluster, 'status', 'shards').some((shard) => {
        const data = listAt(shard, 'members').filter((one) => stringAt(one, 'kind') === 'data');
        return data.length === 1 && stringAt(data[0], 'name') === member;
      });
      const pause = isAlone ? ' Its shard will be unavailable until it is back.' : '';
      const claimOutcome =
        stringAt(cluster, 'spec', 'storage', 'reclaimPolicy') === 'Delete' ? 'deleted' : 'kept';
      await confirm(
        `${member} will get an empty volume, and its old claim will be ${claimOutcome}.${pause}`,
        options,
      );
      if (!(await runMemberOperation(kube, cluster, 'rebuild', member, options))) return;
      if (asJson) writeJson({ rebuilt: member });
      else process.stdout.write(`${member} is back with a new volume and has caught up\n`);
    });
  },
};
