/** Formats a cluster view as a tree of shards and members, followed by problems, progress and events. */
import { CAPTURE_HEADINGS, captureRows, type CapturesView } from '#management/model/captures.ts';
import type { MissingItem } from '#management/model/checklist.ts';
import type { ClusterView, Finding, MemberView } from '#management/model/cluster.ts';
import { ago, size } from '#management/model/units.ts';
import { followLines } from './following.ts';
import { archiveLines } from './recovery.ts';
import { columns, type Styles } from './styles.ts';

export interface TreeOptions {
  readonly styles: Styles;
  readonly nowMs: number;
  /** True to prefix the cluster name with its namespace. */
  readonly withNamespace: boolean;
}

export interface CheckedCluster extends ClusterView {
  readonly missingForProduction?: readonly MissingItem[];
}

export function treeOf(cluster: CheckedCluster, options: TreeOptions): string[] {
  const { styles, withNamespace, nowMs } = options;
  const name = withNamespace ? `${cluster.namespace}/${cluster.name}` : cluster.name;
  const archive = cluster.pointInTimeRecovery;
  const missing = (cluster.missingForProduction ?? []).map(({ item, remedy }) => [item, remedy]);
  const color = cluster.healthy ? styles.good : styles.bad;
  return [
    `${styles.strong(name)} ${color(cluster.summary)}`,
    ...shardLines(cluster, styles),
    ...section('problems', cluster.problems.flatMap(findingLines)),
    ...section('in progress', cluster.underWay),
    ...section('warnings', cluster.advice.flatMap(findingLines)),
    ...section('following', cluster.follow === null ? [] : followLines(cluster.follow, nowMs)),
    ...section('point-in-time recovery', archive === null ? [] : archiveLines(archive, nowMs)),
    ...section('change capture', captureLines(cluster.changeCaptures)),
    ...section('to connect', connectionLines(cluster)),
    ...section('missing for production', columns(missing)),
    ...section(
      'recent events',
      columns(
        cluster.events.map(({ time, type, about, message }) => [
          ago(time, nowMs),
          type === 'Normal' ? '' : type,
          about,
          message,
        ]),
      ),
    ),
    ...section('could not be read', cluster.hidden),
  ];
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [`${title}:`, ...lines.map((line) => `  ${line}`)];
}

export function captureLines(changeCaptures: CapturesView): string[] {
  const rows = captureRows(changeCaptures);
  const head = CAPTURE_HEADINGS.map((heading) => heading.toUpperCase());
  return rows.length === 0 ? [] : columns([head, ...rows]);
}

function connectionLines(cluster: ClusterView): string[] {
  const { endpoint, primaryEndpoint, externalEndpoint, connectionSecret } = cluster;
  if (endpoint === '') return [];
  return columns([
    ['endpoint', endpoint],
    ...(primaryEndpoint === '' ? [] : [['primary', primaryEndpoint]]),
    ...(externalEndpoint === '' ? [] : [['external', externalEndpoint]]),
    ['Secret', connectionSecret],
  ]);
}

function findingLines({ condition, reason, message, remedy }: Finding): string[] {
  return [`${condition} (${reason}): ${message}`, ...(remedy === '' ? [] : [`  → ${remedy}`])];
}

function shardLines({ shards }: ClusterView, styles: Styles): string[] {
  const all = shards.flatMap(({ members }) => members);
  const cells = columns(all.map(memberCells), (cell, column, row) =>
    column !== 3 || cell === '' ? cell : stateColor(all[row], styles)(cell),
  );
  let at = 0;
  return shards.flatMap((shard, index) => {
    const isLast = index === shards.length - 1;
    const slots = shard.slots.length === 0 ? 'no slots' : `slots ${shard.slots.join(' ')}`;
    const color = shard.state === 'available' ? styles.good : styles.warn;
    const head = `${isLast ? '└─' : '├─'} shard ${shard.name}  ${color(shard.state)}  ${slots}`;
    const members = shard.members.map((_, of) => {
      const branch = of === shard.members.length - 1 ? '└─' : '├─';
      return `${isLast ? '  ' : '│ '} ${branch} ${cells[at++]}`;
    });
    return [head, ...members];
  });
}

function stateColor({ state, trouble }: MemberView, styles: Styles): (text: string) => string {
  return state === 'available' && trouble === '' ? styles.good : styles.warn;
}

function memberCells(member: MemberView): string[] {
  const { lagEntries: lag, memoryBytes: memory, maxmemoryBytes: most, tier } = member;
  const parts =
    tier === undefined
      ? ''
      : `: ${size(tier.residentBytes)} resident, ${size(tier.coldBytes)} cold`;
  const percent = memory === null || most === null ? 0 : Math.round((memory / most) * 100);
  return [
    member.name,
    member.role,
    member.zone,
    member.state,
    memory === null
      ? ''
      : `${size(memory)}${most === null ? '' : ` of ${size(most)} (${percent}%)`}${parts}`,
    lag === null
      ? ''
      : lag === 0
        ? 'up to date'
        : `${lag} ${lag === 1 ? 'entry' : 'entries'} behind`,
    member.trouble,
  ];
}
