/** `holdfast status`: prints the health of clusters, with their shards, members and problems. */
import { TERMINAL_STYLES } from '#cli/colors.ts';
import { type CheckedCluster, treeOf } from '#cli/format/tree.ts';
import { KUBE_OPTIONS, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { EXIT, type ParsedFlags, type Subcommand, UsageError } from '#cli/subcommand.ts';
import { untilInterrupted } from '#cli/terminal.ts';
import { checklistOf, hasAlertRules } from '#management/checklist.ts';
import { findCluster, type Kube, listClusters } from '#management/kube.ts';
import { inspectCluster } from '#management/status.ts';
import { localStatus } from './local-status.ts';

export const status: Subcommand = {
  group: 'inspect',
  summary: 'Show health, shards, members, problems and suggested fixes',
  synopsis: 'status [CLUSTER] [--all-namespaces] [--watch]',
  description: [
    'Show the health of a cluster, or of every cluster in the namespace: its shards and members, problems with suggested fixes, operations in progress and recent events. The exit code is 1 if a cluster is unhealthy. Missing items of the production checklist are listed too, and do not change the exit code.',
  ],
  examples: ['status shop', 'status --all-namespaces -o json'],
  options: {
    ...KUBE_OPTIONS,
    'all-namespaces': { type: 'boolean', short: 'A', help: 'Show the clusters in all namespaces.' },
    watch: {
      type: 'boolean',
      short: 'w',
      help: 'Refresh every two seconds until you press Ctrl-C.',
    },
  },
  local: localStatus,
  async run(options, operands) {
    if (operands.length > 1) throw new UsageError('status accepts at most one cluster name');
    const [name] = operands;
    if (name !== undefined && options['all-namespaces'] === true) {
      throw new UsageError('--all-namespaces cannot be used with a cluster name');
    }
    const asJson = wantsJson(options);
    if (asJson && options['watch'] === true)
      throw new UsageError('--watch cannot be used with --output json');
    await withKube(options, async (kube) => {
      const all = () => inspectAll(kube, name, options);
      if (options['watch'] === true) {
        await watch(all, options);
        return;
      }
      const clusters = await all();
      if (asJson) writeJson(name === undefined ? { items: clusters } : clusters[0]);
      else if (clusters.length === 0) process.stderr.write(`${nothing(kube, options)}\n`);
      else process.stdout.write(textOf(clusters, options));
      if (clusters.some(({ healthy }) => !healthy)) process.exitCode = EXIT.failed;
    });
  },
};

function nothing({ namespace }: Kube, options: ParsedFlags): string {
  return options['all-namespaces'] === true
    ? 'no MemoryClusters found'
    : `no MemoryClusters found in namespace ${namespace}`;
}

function textOf(clusters: readonly CheckedCluster[], options: ParsedFlags): string {
  const withNamespace = options['all-namespaces'] === true;
  const shown = clusters.map((cluster) =>
    treeOf(cluster, { styles: TERMINAL_STYLES, nowMs: Date.now(), withNamespace }).join('\n'),
  );
  return `${shown.join('\n\n')}\n`;
}

async function inspectAll(
  kube: Kube,
  name: string | undefined,
  options: ParsedFlags,
): Promise<CheckedCluster[]> {
  const namespace = options['all-namespaces'] === true ? '' : kube.namespace;
  const objects =
    name === undefined ? await listClusters(kube, namespace) : [await findCluster(kube, name)];
  const views: CheckedCluster[] = [];
  const hasRules = await hasAlertRules(kube);
  for (const object of objects) {
    const missingForProduction = checklistOf(object, hasRules);
    views.push({ ...(await inspectCluster(kube, object)), missingForProduction });
  }
  return views;
}

const PAUSE_MS = 2000;

async function watch(all: () => Promise<CheckedCluster[]>, options: ParsedFlags): Promise<void> {
  const interrupted = untilInterrupted();
  let before = '';
  for (;;) {
    const text = textOf(await all(), options);
    // A terminal is redrawn in place. A file or pipe receives the output only when it changes.
    if (process.stdout.isTTY) process.stdout.write(`\u001b[H\u001b[2J${text}`);
    else if (text !== before) process.stdout.write(`${text}\n`);
    before = text;
    const pause = new Promise<'again'>((resolve) => setTimeout(() => resolve('again'), PAUSE_MS));
    if ((await Promise.race([pause, interrupted])) === 'interrupted') return;
  }
}
