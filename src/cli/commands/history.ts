/** `holdfast history CLUSTER [KEY]`: searches the log archive of a cluster on Kubernetes. */
import { historyLines } from '#cli/format/recovery.ts';
import { KUBE_OPTIONS, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { HISTORY_OPTIONS, readHistoryQuery, TIME_HELP } from '#cli/recovery-flags.ts';
import { type ParsedFlags, programName, type Subcommand, UsageError } from '#cli/subcommand.ts';
import { untilInterrupted } from '#cli/terminal.ts';
import { findCluster } from '#management/kube.ts';
import { searchHistory } from '#management/kubernetes/history.ts';
import { historyView } from '#management/model/recovery/history.ts';
import { localHistory } from './local-backups/history.ts';

export const history: Subcommand = {
  group: 'backup',
  summary: 'List flushes and mass deletions, or the changes of a key',
  synopsis: 'history CLUSTER [KEY] [--since TIME] [--until TIME]',
  description: [
    'List the flushes and mass deletions in the log archive of a cluster on Kubernetes, or the changes of `KEY`. You can pass the times to `restore --at`.',
    'The cluster needs `spec.pointInTimeRecovery`. The search runs in a temporary Job, which is created with your permissions.',
    TIME_HELP,
  ],
  examples: ['history shop', 'history shop cart:42 --since 2h'],
  options: { ...KUBE_OPTIONS, ...HISTORY_OPTIONS },
  local: { form: localHistory, minOperands: Infinity },
  async run(options, [name, key, ...others]) {
    if (name === undefined) throw new UsageError('history requires a cluster name');
    if (others.length > 0) throw new UsageError('history accepts only one key');
    const query = readHistoryQuery(options, key);
    const asJson = wantsJson(options);
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      const abort = new AbortController();
      void untilInterrupted().then(() => abort.abort());
      process.stderr.write(`searching the archive of ${name}\n`);
      const view = historyView(await searchHistory(kube, cluster, query, abort.signal));
      if (asJson) writeJson(view);
      else
        process.stdout.write(`${historyLines(view, restoreCommand(name, options)).join('\n')}\n`);
    });
  },
};

/** Repeats the flags that selected the cluster. */
function restoreCommand(name: string, options: ParsedFlags): string {
  const flags = ['kubeconfig', 'context', 'namespace', 'cluster-id']
    .filter((flag) => options[flag] !== undefined)
    .map((flag) => ` --${flag} ${String(options[flag])}`);
  return `${programName()} restore ${name} NAME${flags.join('')}`;
}
