/** `holdfast promote`: makes a following cluster writable. */
import { FENCE, FORCE, NO_FENCE, NO_ROOM, UNKNOWN_FENCE } from '#api/follow/status.ts';
import { lossLines } from '#cli/format/following.ts';
import { KUBE_OPTIONS, oneCluster, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { ask, confirm, CONFIRM_OPTIONS } from '#cli/operation.ts';
import { type Flags, type ParsedFlags, type Subcommand, UsageError } from '#cli/subcommand.ts';
import { fieldAt } from '#kube/object.ts';
import { checkPromotion, requestPromotion, waitForUnfence } from '#management/following.ts';
import { findCluster, type Clusters } from '#management/kube.ts';
import { type FollowView, mayLackWrites } from '#management/model/following.ts';
import { localRoleChange } from './local.ts';
import { requestAndWait } from './wait.ts';

const UNFENCED =
  'The source is not fenced. A client that writes rarely may still use it, and its later writes would succeed there but never reach this cluster. Shut the source down, or revoke its write access.';

const PROMOTE_OPTIONS = {
  fence: {
    type: 'boolean',
    help: 'Fence a Redis source at once, even if clients still write.',
  },
  'no-fence': {
    type: 'boolean',
    help: 'Leave a Redis source writable. A later write to it succeeds, but never reaches the cluster.',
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
  synopsis: 'promote CLUSTER [--fence | --no-fence | --force] [--yes]',
  description: [
    'Make a following cluster writable, as soon as it has all writes of its source. First stop all writes to a Redis source, or `demote` a Holdfast source. If the cluster cannot catch up within a minute, the command fails and changes nothing.',
    'The command waits until a Redis source has been idle for twice the longest gap between its recent writes. It then fences the source with `min-replicas-to-write`, so that late writes fail, and prints how to undo that. A failed promotion removes the fence. If a node of the source cannot be fenced, for example because it forbids `CONFIG SET`, the command fails unless you add `--no-fence`.',
    'Use `--force` if the source is lost, or to cancel the switchover of a demoted cluster. It is refused if the other cluster of a switchover is known to be writable. The command reports which writes may be missing and whether keys will be evicted, before the confirmation and after the promotion.',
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
  const given = ([FENCE, NO_FENCE, FORCE] as const).filter((flag) => options[flag] === true);
  if (given.length > 1) throw new UsageError(`--${given[0]} cannot be combined with --${given[1]}`);
  const isForced = given.includes(FORCE);
  const cluster = await findCluster(kube, name);
  const isRedis = Boolean(fieldAt(cluster, 'spec', 'follow', 'redis'));
  const before = checkPromotion(cluster);
  const report = (headline: string, follow: FollowView): void => {
    if (asJson) writeJson(follow);
    else process.stdout.write(`${[headline, ...resultLines(follow, isRedis)].join('\n')}\n`);
  };
  if (before.phase === 'promoted') {
    report(`${name} is already promoted`, before);
    return;
  }
  if (isForced || mayLackWrites(before)) {
    const lines = [...lossLines(before), ...warningLines(before)];
    process.stderr.write(`Last reported state of ${name}:\n${lines.join('\n')}\n`);
  }
  const argument =
    given.at(0) ?? (isRedis && (await declinesFence(before, options)) ? NO_FENCE : '');
  await confirm(consequences(name, before, isForced), options);
  try {
    const after = await requestAndWait(kube, () => requestPromotion(kube, cluster, argument));
    const isFull = after.findings.some(({ code }) => code === NO_ROOM);
    report(`${name} is promoted${isFull ? ', but a shard is full' : ' and accepts writes'}`, after);
  } catch (error) {
    if (isRedis && (argument === '' || argument === FENCE))
      process.stderr.write(`${await describeFence(kube, name)}\n`);
    throw error;
  }
}

async function declinesFence({ source }: FollowView, options: ParsedFlags): Promise<boolean> {
  if (options['yes'] === true) return false;
  return await ask(
    `${source} will be fenced, so that late writes fail instead of being lost. Leave it writable instead?`,
  );
}

/** Describes the source after a failed promotion. */
async function describeFence(kube: Clusters, name: string): Promise<string> {
  const follow = await waitForUnfence(kube, name).catch(() => null);
  if (follow?.fence !== undefined) return possibleFenceLine(follow.fence);
  if (follow !== null && follow.request === undefined) return 'The source is not fenced.';
  return possibleFenceLine(UNKNOWN_FENCE);
}

function possibleFenceLine(undo: string): string {
  return `The source may still be fenced. If its writes fail with NOREPLICAS, ${undo}.`;
}

function fenceLine(undo: string): string {
  if (undo === UNKNOWN_FENCE) return possibleFenceLine(undo);
  return `The source was fenced, so that its writes fail with NOREPLICAS. To undo that, ${undo}.`;
}

function consequences(name: string, { phase, source }: FollowView, isForced: boolean): string {
  if (isForced && (phase === 'demoting' || phase === 'demoted'))
    return 'The switchover will be canceled, unless its record shows that the standby is promoted. If the backup location of either cluster is unreachable, make sure of that yourself, or both clusters will accept writes.';
  return `${name} will accept writes and permanently stop following ${source}. Make sure that no client writes to the source.`;
}

function warningLines({ findings }: FollowView): string[] {
  return findings
    .filter(({ code }) => code === 'IndexesSkipped' || code === NO_ROOM)
    .map(({ message }) => `Warning: ${message}`);
}

function resultLines(follow: FollowView, isRedis: boolean): string[] {
  const lines = mayLackWrites(follow) ? lossLines(follow) : [];
  lines.push(...warningLines(follow));
  if (follow.fence !== undefined) lines.push(fenceLine(follow.fence));
  else if (isRedis) lines.push(UNFENCED);
  return lines;
}
