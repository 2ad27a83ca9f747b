/** `holdfast top`: prints the load of each shard of a cluster. */
import {
  findCluster,
  KUBE_OPTIONS,
  oneCluster,
  wantsJson,
  withKube,
  writeJson,
} from '#cli/kube.ts';
import { figuresOfMembers, podsOf } from '#cli/members.ts';
import { TERMINAL } from '#cli/paint.ts';
import { EXIT, type Verb, VerbError } from '#cli/verb.ts';
import { loadLines, loadOf } from '#cli/words/load.ts';

/** The time between the two scrapes. It is long enough for a stable command rate. */
const BETWEEN_MS = 1000;

export const top: Verb = {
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
      const pods = await podsOf(kube, kube.namespace, name, hidden);
      const before = await figuresOfMembers(kube, pods ?? new Map(), hidden);
      const fromMs = performance.now();
      if (before.size === 0) {
        throw new VerbError(hidden.join('\n') || `no member of ${name} is running`, EXIT.unknown);
      }
      await new Promise((resolve) => setTimeout(resolve, BETWEEN_MS));
      const after = await figuresOfMembers(kube, pods ?? new Map(), hidden);
      const load = loadOf(cluster, before, after, (performance.now() - fromMs) / 1000);
      if (asJson) writeJson({ shards: load, hidden });
      else process.stdout.write(`${[...loadLines(load, TERMINAL), ...hidden].join('\n')}\n`);
    });
  },
};
