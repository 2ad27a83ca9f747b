/** `holdfast rotate-ca`: replaces a cluster's CAs while it keeps serving clients. */
import { KUBE_OPTIONS, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { confirm, CONFIRM_OPTIONS, waitsFor } from '#cli/operation.ts';
import { CommandError, type Subcommand, UsageError } from '#cli/subcommand.ts';
import { stringAt } from '#kube/object.ts';
import { findCluster } from '#management/kube.ts';
import { requestCaRotation, waitForCaRotation } from '#management/operations.ts';

export const rotateCa: Subcommand = {
  group: 'operate',
  summary: 'Replace the certificate authorities of a cluster',
  synopsis: 'rotate-ca CLUSTER [CA] [--yes] [--no-wait]',
  description: [
    'Replace the CAs of a cluster on Kubernetes. CA is `peer` or `client`; the default is both. No member restarts. The new client CA is published for `tls.caOverlapSeconds` before it signs. The operator performs the rotation and continues if you interrupt this command.',
  ],
  examples: ['rotate-ca shop', 'rotate-ca shop peer --yes'],
  options: { ...KUBE_OPTIONS, ...CONFIRM_OPTIONS },
  async run(options, operands) {
    const [name, ca = '', ...rest] = operands;
    if (name === undefined || rest.length > 0) {
      throw new UsageError('rotate-ca requires a cluster name and at most one CA');
    }
    const asJson = wantsJson(options);
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      await confirm(`The ${ca === '' ? 'CAs' : `${ca} CA`} of ${name} will be replaced.`, options);
      const request = await requestCaRotation(kube, cluster, ca);
      if (!waitsFor(request, options)) return;
      const run = await waitForCaRotation(kube, request, (text) => {
        if (!asJson) process.stdout.write(`${text}\n`);
      });
      const result = stringAt(run, 'result');
      if (result !== 'Done') throw new CommandError(`rotate-ca failed: ${result}`);
      if (asJson) writeJson(run);
      else process.stdout.write('the rotation is complete\n');
    });
  },
};
