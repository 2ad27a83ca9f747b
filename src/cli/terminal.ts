/** Formats the events and addresses of a local cluster for the terminal, and handles Ctrl-C. */
import { totalsOf } from '#protocol/backup/manifest.ts';
import type { ListedBackup } from '#protocol/backup/task.ts';
import type { ClusterEvent, LocalCluster } from '#local/cluster.ts';
import { LOOPBACK, portsOf } from '#local/ports.ts';
import { size } from '#management/model/units.ts';
import { redisCli } from './redis-cli.ts';

const MEMBERSHIP = {
  joined: 'is joining its shard with an empty disk',
  learns: 'is receiving the log as a learner',
  votes: 'has caught up and is now a voter',
  removed: 'has replaced its previous identity in the shard',
  left: 'has left its shard',
  'set-aside': 'was removed from its shard; it archives its log and restarts empty',
} as const;

/** Formats an event as one line. Returns null for events that are not shown. */
export function eventLine(event: ClusterEvent): string | null {
  switch (event.type) {
    case 'started':
    case 'waiting':
      return null;
    case 'refused':
    case 'blocked':
    case 'archive':
    case 'follow':
    case 'recovery':
      return event.message;
    case 'formed':
      return `shard ${event.shard} is formed`;
    case 'retired':
      return `shard ${event.shard} has no slots left and is being removed`;
    case 'resharding':
      return event.slotsToGo === 0
        ? 'resharding is complete'
        : `${event.slotsToGo} slots remain to be migrated`;
    case 'resharding-blocked':
      return event.why;
    case 'gone':
      return `${event.name} was removed${event.data === '' ? '' : `; its data is kept in ${event.data}`}`;
    case 'settled':
      return 'shards and members match the manifest';
    case 'disk-gone':
      return `the data directory of ${event.name} was deleted; restarting it with an empty one`;
    case 'stuck':
      return `${event.name} is stuck: it failed its liveness probe`;
    case 'damaged':
      return `${event.member} has damaged data (${event.code}); the data is kept in ${event.keptIn} while there is space, and the member is rebuilt from the others`;
    case 'membership':
      return `${event.member || event.memberId} ${MEMBERSHIP[event.change]}`;
    case 'exited': {
      if (event.restartInMs === null) return null;
      const how =
        event.signal === null
          ? `exited with code ${event.code ?? 'unknown'} (see ${event.logFile})`
          : `was killed by ${event.signal}`;
      return `${event.name} ${how}; restarting it in ${seconds(event.restartInMs)}`;
    }
    default:
      return null;
  }
}

/** Formats the name, role and address of every member as a table. */
export async function memberLines(cluster: LocalCluster): Promise<string[]> {
  const members = cluster.members();
  const width = Math.max(...members.map(({ name }) => name.length));
  return await Promise.all(
    members.map(async ({ name, kind, ports }) => {
      const status = await cluster.statusOf(name).catch(() => null);
      const role = status?.damage ? 'damaged' : (status?.role ?? 'not responding');
      const address = kind === 'data' ? `127.0.0.1:${ports.client}` : '';
      return `${name.padEnd(width)}  ${role.padEnd(8)}  ${address}`.trimEnd();
    }),
  );
}

/** Formats the members and ports of a ready cluster, and the command that connects to it. */
export async function connectionLines(cluster: LocalCluster): Promise<string[]> {
  const lines = [sentinelLine(cluster), portsLine(cluster), redisCli(cluster)];
  return [...(await memberLines(cluster)), ...lines.filter((line) => line !== null)];
}

/** Formats the range of ports that the cluster uses. */
export function portsLine(cluster: LocalCluster): string {
  const ports = portsOf(cluster.members().map((member) => member.ports));
  return `ports ${ports[0]} to ${ports.at(-1)} on ${LOOPBACK}`;
}

/** Formats the Sentinel addresses and the master name. Returns null if the cluster has several shards. */
export function sentinelLine(cluster: LocalCluster): string | null {
  const members = cluster.members().filter(({ ports }) => ports.sentinel !== 0);
  if (new Set(members.map(({ shard }) => shard)).size !== 1) return null;
  const addresses = members.map(({ ports }) => `${LOOPBACK}:${ports.sentinel}`);
  return `Sentinel ${addresses.join(', ')}, master name ${cluster.name}`;
}

/** Formats a duration, such as `1.2 s` or `85 ms`. */
export function seconds(ms: number): string {
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

/** Formats the manifest path, completion time, key count and size of a backup. */
export function backupLine({
  object,
  manifest: { parts, completedAt, cluster },
}: ListedBackup): string {
  return backupSummary(object, completedAt, totalsOf(parts), cluster.namespace);
}

export function backupSummary(
  object: string,
  completedAt: string,
  { records, sizeBytes }: { readonly records: number; readonly sizeBytes: number },
  namespace: string,
): string {
  return `${object}  ${completedAt}  ${records} keys  ${size(sizeBytes)}  namespace ${namespace}`;
}

export const EXIT_INTERRUPTED = 130;
const INTERRUPTS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

function exitInterrupted(): never {
  process.exit(EXIT_INTERRUPTED);
}

/** Runs `work`. An interrupt meanwhile runs the exit handlers, which the default action of a signal would skip. */
export async function exitingOnInterrupt<T>(work: () => Promise<T>): Promise<T> {
  for (const signal of INTERRUPTS) process.on(signal, exitInterrupted);
  try {
    return await work();
  } finally {
    for (const signal of INTERRUPTS) process.off(signal, exitInterrupted);
  }
}

/** Resolves on the first SIGINT, SIGTERM or SIGHUP. A second signal exits the process immediately. */
export function untilInterrupted(): Promise<'interrupted'> {
  return new Promise((resolve) => {
    let count = 0;
    const onSignal = (): void => {
      count++;
      if (count > 1) exitInterrupted();
      resolve('interrupted');
    };
    for (const signal of INTERRUPTS) process.on(signal, onSignal);
  });
}
