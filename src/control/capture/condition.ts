/** Computes the condition `CapturesHealthy` from the reports of the primaries. Pure. */
import { truncatedList } from '#api/truncated-list.ts';
import type { ClusterFacts, ClusterIntent } from '#control/status/facts.ts';
import { hasAsyncMember } from '#control/topology/settings.ts';
import { filterOf, type CaptureDefinition } from '#protocol/capture/definition.ts';
import type { StreamStatus } from '#protocol/capture/status.ts';

/** Most severe first. */
const FAULTS = [
  'CaptureFull',
  'CaptureGap',
  'CaptureNameTaken',
  'CaptureStarting',
  'CaptureAwaitsPromotion',
] as const;

type Fault = readonly [reason: (typeof FAULTS)[number], message: string];
type Shard = ClusterFacts['settled'][number];

/** Returns no condition if the cluster has no capture. */
export function capturesHealthy({
  spec,
  settings,
  settled,
}: Pick<ClusterFacts, 'spec' | 'settings' | 'settled'>): ClusterIntent[] {
  const { captures = [] } = settings;
  const type = 'CapturesHealthy';
  if (spec.changeCaptures.length > 0 && hasAsyncMember(settled)) {
    const message = 'captures start when all members have restarted with durability sync';
    return [{ type, status: 'False', reason: 'CaptureUnsupported', message }];
  }
  if (captures.length === 0) return [];
  const faults = captures.flatMap((capture) => faultsOf(capture, settled));
  const reason = FAULTS.find((one) => faults.some(([found]) => found === one));
  if (reason === undefined) {
    const names = captures.map(({ name }) => name).join(', ');
    return [
      { type, status: 'True', reason: 'Capturing', message: `changes are captured in ${names}` },
    ];
  }
  const messages = new Set(faults.flatMap(([found, message]) => (found === reason ? message : [])));
  const status = reason === 'CaptureAwaitsPromotion' ? 'Unknown' : 'False';
  return [{ type, status, reason, message: truncatedList([...messages], '; ') }];
}

function faultsOf(capture: CaptureDefinition, shards: readonly Shard[]): Fault[] {
  const { name, partitions } = capture;
  const started = new Set<number>();
  const faults = shards.flatMap(({ name: shard, primary }): Fault[] => {
    const waiting: Fault = ['CaptureStarting', `capture ${name} waits for shard ${shard}`];
    if (primary === undefined) return [waiting];
    const { captures } = primary.status;
    const report = captures.find(({ definition }) => definition.name === name);
    if (report === undefined || filterOf(report.definition) !== filterOf(capture)) return [waiting];
    const { state, collidingKey, streams } = report;
    if (state === 'replica' || state === 'olderMembers') return [waiting];
    if (state === 'following')
      return [['CaptureAwaitsPromotion', 'the captures start when the cluster is promoted']];
    if (state === 'nameCollision')
      return [
        ['CaptureNameTaken', `capture ${name} needs the name of the key ${quoted(collidingKey)}`],
      ];
    for (const stream of streams) if (stream.state !== 'starting') started.add(stream.partition);
    return streams.flatMap(streamFaults);
  });
  if (faults.length > 0 || started.size === partitions) return faults;
  return [['CaptureStarting', `capture ${name} has not started all of its streams`]];
}

function streamFaults({ key, state, slowestGroup }: StreamStatus): Fault[] {
  const cause = slowestGroup === '' ? '' : `, because the group ${quoted(slowestGroup)} is behind`;
  const noGroup = ', because it has no consumer group: create one, or set whenFull: Gap';
  if (state === 'full')
    return [['CaptureFull', `${key} is full and its writes are rejected${cause || noGroup}`]];
  return state === 'gap' ? [['CaptureGap', `${key} discards events${cause}`]] : [];
}

/** Clients choose the names of keys and groups. */
function quoted(name: string): string {
  return JSON.stringify(name.slice(0, 100));
}
