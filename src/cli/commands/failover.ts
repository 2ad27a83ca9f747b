/** `holdfast failover`: switches the primary of a shard to another member. */
import { KUBE_OPTIONS, wantsJson, withKube } from '#cli/kube.ts';
import { confirm, CONFIRM_OPTIONS, printResult, waitsFor } from '#cli/operation.ts';
import { type Subcommand, UsageError } from '#cli/subcommand.ts';
import { findCluster } from '#management/kube.ts';
import { checkFailover, requestFailover } from '#management/operations.ts';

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
    const asJson = wantsJson(options);
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      const primary = checkFailover(cluster, target);
      await confirm(
        `A replica will take over from ${primary}, and writes will pause briefly.`,
        options,
      );
      const done = { Done: `a replica has taken over from ${primary}` };
      const request = await requestFailover(kube, cluster, target);
      if (waitsFor(request, options)) await printResult(kube, request, asJson, done);
    });
  },
};
