/** Formats a cluster view as a tree of shards and members, followed by problems, progress and events. */
import { ago, size } from './amounts.ts';
import type { ClusterPicture, Finding, MemberPicture } from './cluster.ts';
import { columns, type Paint } from './paint.ts';

export interface TreeOptions {
  readonly paint: Paint;
  readonly nowMs: number;
  /** True to prefix the cluster name with its namespace. */
  readonly withNamespace: boolean;
}

export function treeOf(cluster: ClusterPicture, options: TreeOptions): string[] {
  const { paint, withNamespace, nowMs } = options;
  const name = withNamespace ? `${cluster.namespace}/${cluster.name}` : cluster.name;
  const colour = cluster.healthy ? paint.good : paint.bad;
  return [
    `${paint.strong(name)} ${colour(cluster.summary)}`,
    ...shardLines(cluster, paint),
    ...section('problems', cluster.problems.flatMap(findingLines)),
    ...section('in progress', cluster.underWay),
    ...section('warnings', cluster.advice.flatMap(findingLines)),
    ...section('to connect', connectionLines(cluster)),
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

function connectionLines(cluster: ClusterPicture): string[] {
  const { endpoint, primaryEndpoint, connectionSecret } = cluster;
  if (endpoint === '') return [];
  return columns([
    ['endpoint', endpoint],
    ...(primaryEndpoint === '' ? [] : [['primary', primaryEndpoint]]),
    ['Secret', connectionSecret],
  ]);
}

function findingLines({ condition, reason, message, remedy }: Finding): string[] {
  return [`${condition} (${reason}): ${message}`, ...(remedy === '' ? [] : [`  → ${remedy}`])];
}

function shardLines({ shards }: ClusterPicture, paint: Paint): string[] {
  const all = shards.flatMap(({ members }) => members);
  const cells = columns(all.map(memberCells), (cell, column, row) =>
    column !== 3 || cell === '' ? cell : stateColour(all[row], paint)(cell),
  );
  let at = 0;
  return shards.flatMap((shard, index) => {
    const isLast = index === shards.length - 1;
    const slots = shard.slots.length === 0 ? 'no slots' : `slots ${shard.slots.join(' ')}`;
    const colour = shard.state === 'available' ? paint.good : paint.warn;
    const head = `${isLast ? '└─' : '├─'} shard ${shard.name}  ${colour(shard.state)}  ${slots}`;
    const members = shard.members.map((_, of) => {
      const branch = of === shard.members.length - 1 ? '└─' : '├─';
      return `${isLast ? '  ' : '│ '} ${branch} ${cells[at++]}`;
    });
    return [head, ...members];
  });
}

function stateColour({ state, trouble }: MemberPicture, paint: Paint): (text: string) => string {
  return state === 'available' && trouble === '' ? paint.good : paint.warn;
}

function memberCells(member: MemberPicture): string[] {
  const { lagEntries: lag, memoryBytes: memory, maxmemoryBytes: most } = member;
  const percent = memory === null || most === null ? 0 : Math.round((memory / most) * 100);
  return [
    member.name,
    member.role,
    member.zone,
    member.state,
    memory === null
      ? ''
      : `${size(memory)}${most === null ? '' : ` of ${size(most)} (${percent}%)`}`,
    lag === null
      ? ''
      : lag === 0
        ? 'up to date'
        : `${lag} ${lag === 1 ? 'entry' : 'entries'} behind`,
    member.trouble,
  ];
}
