/** `holdfast restart`: restarts members one at a time while the cluster keeps serving clients. */
import { chooseMembers, COMMAND_OPTIONS, confirm, giveOrder } from '#cli/command.ts';
import { findCluster, KUBE_OPTIONS, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { UsageError, type Verb } from '#cli/verb.ts';

export const restart: Verb = {
  synopsis: 'restart CLUSTER [MEMBER…] [--yes] [--no-wait]',
  help: `restart has the pods of all members made again, or of those named, one after the other: the next one when the last one is
back, primaries last, after they have handed over. The operator does it, and goes on when this program is ended.
`,
  options: { ...KUBE_OPTIONS, ...COMMAND_OPTIONS },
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
      const back = new Set<string>();
      const isDone = await giveOrder(kube, cluster, 'restart', asked.join(','), options, (left) => {
        for (const member of new Set(chosen).difference(new Set([...left, ...back]))) {
          back.add(member);
          if (!asJson)
            process.stdout.write(`${member} is back (${back.size} of ${chosen.length})\n`);
        }
      });
      if (isDone && asJson) writeJson({ restarted: [...back] });
    });
  },
};
