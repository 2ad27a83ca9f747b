/** `holdfast apply-now`: applies pending updates without waiting for the maintenance window. */
import { KUBE_OPTIONS, oneCluster, wantsJson, withKube } from '#cli/kube.ts';
import { confirm, CONFIRM_OPTIONS, printResult, waitsFor } from '#cli/operation.ts';
import type { Subcommand } from '#cli/subcommand.ts';
import { findCluster } from '#management/kube.ts';
import { requestApplyNow } from '#management/operations.ts';

export const applyNow: Subcommand = {
  group: 'operate',
  summary: 'Apply pending updates without waiting for the maintenance window',
  synopsis: 'apply-now CLUSTER [--yes] [--no-wait]',
  description: [
    'Apply the spec changes and the image upgrade that are waiting for the maintenance window. The operator restarts the members one at a time while the cluster keeps serving clients. Use `status` to follow the rollout.',
    'If no change is waiting for the window, apply a `maxmemory-policy` that is waiting for restarts or a slot migration. The members may then evict keys.',
  ],
  examples: ['apply-now shop'],
  options: { ...KUBE_OPTIONS, ...CONFIRM_OPTIONS },
  async run(options, operands) {
    const name = oneCluster('apply-now', operands);
    const asJson = wantsJson(options);
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      await confirm(
        `The members of ${name} will be restarted one at a time, and a deferred maxmemory-policy may apply.`,
        options,
      );
      const request = await requestApplyNow(kube, cluster);
      if (!waitsFor(request, options)) return;
      await printResult(kube, request, asJson, {
        Done: 'the pending changes are being applied',
        NothingToApply:
          'nothing to apply: no change is pending, and the cluster has the newest image or sets its own',
      });
    });
  },
};
