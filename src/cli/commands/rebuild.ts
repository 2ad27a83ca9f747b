/** `holdfast rebuild`: a member gives up its disk and comes back with an empty one, which its shard fills. */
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
      throw new UsageError('rebuild needs a cluster and one member of it');
    }
    const asJson = wantsJson(options);
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      chooseMembers(cluster, [member]);
      const isAlone = listAt(cluster, 'status', 'shards').some((shard) => {
        const data = listAt(shard, 'members').filter((one) => stringAt(one, 'kind') === 'data');
        return data.length === 1 && stringAt(data[0], 'name') === member;
      });
      const pause = isAlone ? ' Until it is back its shard serves nobody.' : '';
      const fate =
        stringAt(cluster, 'spec', 'storage', 'reclaimPolicy') === 'Delete' ? 'deleted' : 'kept';
      await confirm(
        `${member} will get an empty volume; its old claim is ${fate}.${pause}`,
        options,
      );
      if (!(await giveOrder(kube, cluster, 'rebuild', member, options))) return;
      if (asJson) writeJson({ rebuilt: member });
      else
        process.stdout.write(`${member} is back with a new disk, and has all data of its shard\n`);
    });
  },
};
