/**
 * `holdfast top`: prints the load of each shard of a cluster: command rate, memory, keys, connections and disk latency.
 */
import { TERMINAL_STYLES } from '#cli/colors.ts';
import { loadLines } from '#cli/format/load.ts';
import { KUBE_OPTIONS, oneCluster, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import type { Subcommand } from '#cli/subcommand.ts';
import { measureLoad } from '#management/load.ts';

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
      const { shards: load, hidden } = await measureLoad(kube, name);
      if (asJson) writeJson({ shards: load, hidden });
      else process.stdout.write(`${[...loadLines(load, TERMINAL_STYLES), ...hidden].join('\n')}\n`);
    });
  },
};
