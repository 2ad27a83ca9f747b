/** `holdfast apply-now`: applies pending updates without waiting for the maintenance window. */
import { COMMAND_OPTIONS, confirm, giveCommand } from '#cli/command.ts';
import { findCluster, KUBE_OPTIONS, oneCluster, withKube } from '#cli/kube.ts';
import type { Verb } from '#cli/verb.ts';

export const applyNow: Verb = {
  synopsis: 'apply-now CLUSTER [--yes] [--no-wait]',
  help: `apply-now lets through what waits for the maintenance window, changes of the spec and the newest image: members are
restarted one after the other, while the cluster serves. status says how far that is.
`,
  options: { ...KUBE_OPTIONS, ...COMMAND_OPTIONS },
  async run(options, operands) {
    const name = oneCluster('apply-now', operands);
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      await confirm(`The members of ${name} will be restarted one at a time.`, options);
      await giveCommand(kube, cluster, 'apply-now', '', options, {
        Done: 'the members are being restarted one at a time',
        NothingToApply:
          'nothing to apply: no change is pending, and the cluster has the newest image or sets its own',
      });
    });
  },
};
