/** `holdfast status --data`: prints the health of a local cluster, from its files and its members' metrics. */
import { followLines } from '#cli/format/following.ts';
import { captureLines } from '#cli/format/tree.ts';
import { wantsJson, writeJson } from '#cli/kube.ts';
import { EXIT, type ParsedFlags } from '#cli/subcommand.ts';
import { inspectMembers, type LocalMembers } from '#local/control-plane/member-metrics.ts';
import { readProblems } from '#local/control-plane/problem-file.ts';
import { isRunning, readFollowRecord } from '#local/following/record.ts';
import { findClusterFiles } from '#local/following/request-store.ts';
import { followView } from '#management/model/following.ts';
import { fullMemory } from '#management/model/metric-findings.ts';
import { type LocalForm, localForm } from './local-form.ts';

const HEALTHY_REASONS = ['Replicating', 'Demoted', 'Promoted'];

export const localStatus: LocalForm = localForm(
  'status',
  'With `--data`, show the members, problems and changes in progress of a local cluster, its change capture backlog, and how it follows its source: the preflight findings, the progress and the lag.',
  {},
  printStatus,
);

async function printStatus(directory: string, name: string, options: ParsedFlags): Promise<void> {
  const files = findClusterFiles(directory, name);
  const inspected = await inspectMembers(files);
  const { shards, metrics, captures } = inspected;
  const record = readFollowRecord(files);
  const { status, condition } = record;
  const follow = condition && status && followView({ metadata: {}, status: { follow: status } });
  const running = isRunning(record) || metrics.size > 0;
  // The captures of a following cluster start at its promotion.
  const closed = follow && condition.reason !== 'Promoted' ? 0 : (captures?.closedStreams ?? 0);
  const { problems: reported = [], changes = [] } = running ? readProblems(files) : {};
  const problems = running ? [...problemsOf(inspected, closed), ...reported] : [];
  const isConnecting = !isRunning(record) || record.isConnecting === true;
  if (running && condition?.reason === 'Replicating' && isConnecting)
    problems.push('the replicator is not connected to the source yet');
  const healthy =
    running && problems.length === 0 && (!follow || HEALTHY_REASONS.includes(condition.reason));
  const stopped = follow ? 'not running; this is its last state' : 'not running';
  const ready = shards.flatMap(({ members }) => members).filter(({ state }) => state === 'ready');
  const lines = [
    `${name}: ${running ? (condition?.message ?? (healthy ? 'healthy' : 'unhealthy')) : stopped}`,
    ...problems,
    ...changes.map((change) => `in progress: ${change}`),
    ...ready.map((member) => `${member.name} (${member.role}) is ready`),
    ...(follow ? followLines(follow, Date.now()) : []),
    ...(captures ? captureLines(captures.view) : []),
  ];
  const view = { name, running, healthy, problems, changes, shards, condition, follow };
  if (wantsJson(options)) writeJson({ ...view, changeCaptures: captures?.view });
  else process.stdout.write(`${lines.join('\n  ')}\n`);
  if (!healthy) process.exitCode = EXIT.failed;
}

function problemsOf({ shards, metrics }: LocalMembers, closedStreams: number): string[] {
  const problems = fullMemory({ metrics }).map(({ message }) => message);
  for (const { name: shard, members } of shards) {
    if (!members.some(({ role }) => role === 'primary'))
      problems.push(`shard ${shard} has no primary`);
    for (const { name, state } of members) {
      if (metrics.get(name)?.freeDiskFraction === 0) problems.push(`the disk of ${name} is full`);
      if (state !== 'ready') problems.push(`${name} is ${state}`);
    }
  }
  if (closedStreams > 0) problems.push(`capture streams that are not open: ${closedStreams}`);
  return problems;
}
