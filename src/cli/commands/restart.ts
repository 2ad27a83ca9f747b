/** `holdfast restart`: restarts members one at a time while the cluster keeps serving clients. */
import { KUBE_OPTIONS, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { confirm, CONFIRM_OPTIONS, waitsFor } from '#cli/operation.ts';
import { type Subcommand, UsageError } from '#cli/subcommand.ts';
import { findCluster } from '#management/kube.ts';
import { chooseMembers, requestRestart, waitForMembers } from '#management/operations.ts';

export const restart: Subcommand = {
  group: 'operate',
  summary: 'Restart members one at a time',
  synopsis: 'restart CLUSTER [MEMBER…] [--yes] [--no-wait]',
  description: [
    'Restart the pods of all members, or of the named members, one at a time. Each restart waits until the previous member is back. Primaries restart last, after a switchover. The operator performs the restart and continues if you interrupt this command.',
  ],
  examples: ['restart shop', 'restart shop shop-0001-002 --yes'],
  options: { ...KUBE_OPTIONS, ...CONFIRM_OPTIONS },
  async run(options, operands) {
    const [name, ...asked] = operands;
    if (name === undefined) throw new UsageError('restart requires a cluster name');
    const asJson = wantsJson(options);
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      const chosen = chooseMembers(cluster, asked);
      await confirm(
        `${chosen.length} members of ${name} will be restarted one at a time.`,
        options,
      );
      const request = await requestRestart(kube, cluster, asked);
      if (!waitsFor(request, options)) return;
      const back = new Set<string>();
      await waitForMembers(kube, request, (left) => {
        for (const member of new Set(chosen).difference(new Set([...left, ...back]))) {
          back.add(member);
          if (!asJson)
            process.stdout.write(`${member} is back (${back.size} of ${chosen.length})\n`);
        }
      });
      if (asJson) writeJson({ restarted: [...back] });
    });
  },
};
