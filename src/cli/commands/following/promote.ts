/** `holdfast promote`: makes a following cluster writable. */
import { lossLines } from '#cli/format/following.ts';
import { KUBE_OPTIONS, oneCluster, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { confirm, CONFIRM_OPTIONS } from '#cli/operation.ts';
import type { Flags, ParsedFlags, Subcommand } from '#cli/subcommand.ts';
import { checkPromotion, requestPromotion } from '#management/following.ts';
import { findCluster, type Clusters } from '#management/kube.ts';
import { type FollowView, mayLackWrites } from '#management/model/following.ts';
import { localRoleChange } from './local.ts';
import { requestAndWait } from './wait.ts';

const PROMOTE_OPTIONS = {
  force: {
    type: 'boolean',
    help: 'Do not wait for the source. Writes that the cluster has not received are lost.',
  },
  yes: CONFIRM_OPTIONS.yes,
} as const satisfies Flags;

export const promote: Subcommand = {
  group: 'migrate',
  summary: 'Make a following cluster writable',
  synopsis: 'promote CLUSTER [--force] [--yes]',
  description: [
    'Make a following cluster writable, as soon as it has all writes of its source. First stop all writes to a Redis source, or `demote` a Holdfast source. If the cluster cannot catch up within a minute, the command fails and changes nothing.',
    'Use `--force` if the source is lost, or to cancel the switchover of a demoted cluster. The command then reports which writes may be missing, before the confirmation and after the promotion.',
    'Ctrl-C withdraws the request, unless the promotion has begun.',
  ],
  examples: ['promote shop', 'promote shop --force'],
  options: { ...KUBE_OPTIONS, ...PROMOTE_OPTIONS },
  local: localRoleChange('promote', PROMOTE_OPTIONS, runPromote),
  async run(options, operands) {
    const name = oneCluster('promote', operands);
    await withKube(options, (kube) => runPromote(kube, name, options));
  },
};

async function runPromote(kube: Clusters, name: string, options: ParsedFlags): Promise<void> {
  const asJson = wantsJson(options);
  const isForced = options['force'] === true;
  const cluster = await findCluster(kube, name);
  const before = checkPromotion(cluster);
  if (before.phase === 'promoted') return report(`${name} is already promoted`, before, asJson);
  if (isForced || mayLackWrites(before))
    process.stderr.write(`Last reported state of ${name}:\n${lossLines(before).join('\n')}\n`);
  await confirm(consequences(name, before, isForced), options);
  const after = await requestAndWait(kube, () => requestPromotion(kube, cluster, isForced));
  report(`${name} is promoted and accepts writes`, after, asJson);
}

function consequences(name: string, { phase, source }: FollowView, isForced: boolean): string {
  if (isForced && (phase === 'demoting' || phase === 'demoted'))
    return 'The switchover will be canceled. Make sure that the standby is not promoted or being promoted, or both clusters will accept writes.';
  return `${name} will accept writes and permanently stop following ${source}. Make sure that no client writes to the source.`;
}

function report(headline: string, follow: FollowView, asJson: boolean): void {
  const lines = [headline, ...(mayLackWrites(follow) ? lossLines(follow) : [])];
  if (asJson) writeJson(follow);
  else process.stdout.write(`${lines.join('\n')}\n`);
}
