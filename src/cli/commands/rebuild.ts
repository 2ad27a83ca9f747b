/** `holdfast rebuild`: replaces a member's volume with an empty one, which is filled from the rest of its shard. */
import { KUBE_OPTIONS, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { confirm, CONFIRM_OPTIONS, waitsFor } from '#cli/operation.ts';
import { type Subcommand, UsageError } from '#cli/subcommand.ts';
import { findCluster } from '#management/kube.ts';
import { checkRebuild, requestRebuild, waitForMembers } from '#management/operations.ts';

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
      const { interruptsShard, deletesClaim } = checkRebuild(cluster, member);
      const pause = interruptsShard ? ' Its shard will be unavailable until it is back.' : '';
      const claimOutcome = deletesClaim ? 'deleted' : 'kept';
      await confirm(
        `${member} will get an empty volume, and its old claim will be ${claimOutcome}.${pause}`,
        options,
      );
      const request = await requestRebuild(kube, cluster, member);
      if (!waitsFor(request, options)) return;
      await waitForMembers(kube, request);
      if (asJson) writeJson({ rebuilt: member });
      else process.stdout.write(`${member} is back with a new volume and has caught up\n`);
    });
  },
};
