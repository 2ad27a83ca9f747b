/** `holdfast rebuild`: replaces a member's volume with an empty one, which is filled from the rest of its shard. */
import { listAt, stringAt } from '#kube/object.ts';
import { chooseMembers, COMMAND_OPTIONS, confirm, giveOrder } from '#cli/command.ts';
import { findCluster, KUBE_OPTIONS, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { UsageError, type Verb } from '#cli/verb.ts';

export const rebuild: Verb = {
  synopsis: 'rebuild CLUSTER MEMBER [--yes] [--no-wait]',
  help: `rebuild gives a member a new volume: it comes back as a new member, and gets all data from its shard. It is refused while
the shard cannot spare the member. The old claim is deleted afterwards where storage.reclaimPolicy is Delete.
`,
  options: { ...KUBE_OPTIONS, ...COMMAND_OPTIONS },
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
      const fate =
        stringAt(cluster, 'spec', 'storage', 'reclaimPolicy') === 'Delete' ? 'deleted' : 'kept';
      await confirm(
        `${member} will get an empty volume, and its old claim will be ${fate}.${pause}`,
        options,
      );
      if (!(await giveOrder(kube, cluster, 'rebuild', member, options))) return;
      if (asJson) writeJson({ rebuilt: member });
      else process.stdout.write(`${member} is back with a new volume and has caught up\n`);
    });
  },
};
