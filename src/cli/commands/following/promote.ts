/** `holdfast promote`: makes a following cluster writable. */
import { FENCE, FORCE } from '#api/follow/status.ts';
import { lossLines } from '#cli/format/following.ts';
import { KUBE_OPTIONS, oneCluster, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { ask, confirm, CONFIRM_OPTIONS } from '#cli/operation.ts';
import { type Flags, type ParsedFlags, type Subcommand, UsageError } from '#cli/subcommand.ts';
import { fieldAt, type KubeObject } from '#kube/object.ts';
import { checkPromotion, requestPromotion, waitForUnfence } from '#management/following.ts';
import { findCluster, type Clusters } from '#management/kube.ts';
import { type FollowView, mayLackWrites } from '#management/model/following.ts';
import { localRoleChange } from './local.ts';
import { requestAndWait } from './wait.ts';

const PROMOTE_OPTIONS = {
  fence: {
    type: 'boolean',
    help: 'Make all writes to a Redis source fail, so that no late write is lost. A failed promotion removes the fence.',
  },
  force: {
    type: 'boolean',
    help: 'Do not wait for the source. Writes that the cluster has not received are lost.',
  },
  yes: CONFIRM_OPTIONS.yes,
} as const satisfies Flags;

export const promote: Subcommand = {
  group: 'migrate',
  summary: 'Make a following cluster writable',
  synopsis: 'promote CLUSTER [--fence | --force] [--yes]',
  description: [
    'Make a following cluster writable, as soon as it has all writes of its source. First stop all writes to a Redis source, or `demote` a Holdfast source. If the cluster cannot catch up within a minute, the command fails and changes nothing.',
    'With `--fence`, the command sets `min-replicas-to-write` on a Redis source, and prints how to undo that. Without it, the source must have been idle for twice the longest gap between its recent writes, and still accepts later writes.',
    'Use `--force` if the source is lost, or to cancel the switchover of a demoted cluster. It is refused if the other cluster of a switchover is known to be writable. The command reports which writes may be missing, before the confirmation and after the promotion.',
    'Ctrl-C withdraws the request, unless the promotion has begun.',
  ],
  examples: ['promote shop --fence', 'promote shop', 'promote shop --force'],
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
  if (isForced && options['fence'] === true)
    throw new UsageError(
      '--force does not contact the source, so it cannot be combined with --fence',
    );
  const cluster = await findCluster(kube, name);
  const before = checkPromotion(cluster);
  if (before.phase === 'promoted') return report(`${name} is already promoted`, before, asJson);
  if (isForced || mayLackWrites(before))
    process.stderr.write(`Last reported state of ${name}:\n${lossLines(before).join('\n')}\n`);
  const isFenced = !isForced && (await wantsFence(cluster, before, options));
  await confirm(consequences(name, before, isForced), options);
  const argument = isFenced ? FENCE : isForced ? FORCE : '';
  try {
    const after = await requestAndWait(kube, () => requestPromotion(kube, cluster, argument));
    report(`${name} is promoted and accepts writes`, after, asJson);
  } catch (error) {
    if (isFenced) process.stderr.write(`${await describeFence(kube, name)}\n`);
    throw error;
  }
}

async function wantsFence(
  cluster: KubeObject,
  { source }: FollowView,
  options: ParsedFlags,
): Promise<boolean> {
  if (options['fence'] === true) return true;
  if (options['yes'] === true || !fieldAt(cluster, 'spec', 'follow', 'redis')) return false;
  return await ask(`Fence ${source}, so that late writes fail instead of being lost?`);
}

/** Describes the source after a failed promotion. */
async function describeFence(kube: Clusters, name: string): Promise<string> {
  const follow = await waitForUnfence(kube, name).catch(() => null);
  if (follow?.fence !== undefined) return fenceLine(follow.fence);
  if (follow !== null && follow.request === undefined) return 'The source is not fenced.';
  return 'The source may still be fenced. If its writes fail with NOREPLICAS, restore min-replicas-to-write on each node with CONFIG SET.';
}

function fenceLine(undo: string): string {
  return `The source is fenced: its writes fail with NOREPLICAS. To undo that, ${undo}.`;
}

function consequences(name: string, { phase, source }: FollowView, isForced: boolean): string {
  if (isForced && (phase === 'demoting' || phase === 'demoted'))
    return 'The switchover will be canceled, unless its record shows that the standby is promoted. If the backup location of either cluster is unreachable, make sure of that yourself, or both clusters will accept writes.';
  return `${name} will accept writes and permanently stop following ${source}. Make sure that no client writes to the source.`;
}

function report(headline: string, follow: FollowView, asJson: boolean): void {
  const lines = [headline, ...(mayLackWrites(follow) ? lossLines(follow) : [])];
  for (const { code, message } of follow.findings)
    if (code === 'IndexesSkipped') lines.push(`Warning: ${message}`);
  if (follow.fence !== undefined) lines.push(fenceLine(follow.fence));
  if (asJson) writeJson(follow);
  else process.stdout.write(`${lines.join('\n')}\n`);
}
