/** `holdfast top`: prints the load of each shard of a cluster. */
import { TERMINAL_STYLES } from '#cli/colors.ts';
import {
  findCluster,
  KUBE_OPTIONS,
  oneCluster,
  wantsJson,
  withKube,
  writeJson,
} from '#cli/kube.ts';
import { listMemberPods, scrapeMembers } from '#cli/members.ts';
import { CommandError, EXIT, type Subcommand } from '#cli/subcommand.ts';
import { loadLines, loadOf } from '#cli/words/load.ts';

/** The time between the two scrapes. It is long enough for a stable command rate. */
const SCRAPE_INTERVAL_MS = 1000;

export const top: Subcommand = {
  group: 'inspect',
  summary: 'Show the load and memory use of each shard',
  synopsis: 'top CLUSTER',
  description: [
    'Show the commands per second, memory use, keys and connections of each shard, and the sync time of its slowest disk while there are writes. The values come from the metrics of the members.',
  ],
  examples: ['top shop'],
  options: KUBE_OPTIONS,
  async run(options, operands) {
    const name = oneCluster('top', operands);
    const asJson = wantsJson(options);
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      const hidden: string[] = [];
      const pods = await listMemberPods(kube, kube.namespace, name, hidden);
      const before = await scrapeMembers(kube, pods ?? new Map(), hidden);
      const fromMs = performance.now();
      if (before.size === 0) {
        throw new CommandError(
          hidden.join('\n') || `no member of ${name} is running`,
          EXIT.unknown,
        );
      }
      await new Promise((resolve) => setTimeout(resolve, SCRAPE_INTERVAL_MS));
      const after = await scrapeMembers(kube, pods ?? new Map(), hidden);
      const load = loadOf(cluster, before, after, (performance.now() - fromMs) / 1000);
      if (asJson) writeJson({ shards: load, hidden });
      else process.stdout.write(`${[...loadLines(load, TERMINAL_STYLES), ...hidden].join('\n')}\n`);
    });
  },
};
