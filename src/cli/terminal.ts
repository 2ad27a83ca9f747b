/** What people read while a local cluster runs. */
import { totalsOf } from '#backup/catalog/manifest.ts';
import type { ListedBackup } from '#backup/catalog/task.ts';
import type { ClusterEvent, LocalCluster } from '#local/cluster.ts';
import { LOOPBACK, portsOf } from '#local/ports.ts';
import { size } from './words/amounts.ts';

const MEMBERSHIP = {
  joined: 'joins its shard with an empty disk',
  learns: 'gets the log',
  votes: 'has the log and votes',
  removed: 'has taken the place of its old disk',
  left: 'has left its shard',
  'set-aside': 'was removed from its shard; it sets its log aside and starts anew',
} as const;

/** One line about an event, or null when it is not worth one. */
export function eventLine(event: ClusterEvent): string | null {
  switch (event.type) {
    case 'started':
    case 'waiting':
      return null;
    case 'refused':
    case 'blocked':
    case 'recovery':
      return event.message;
    case 'formed':
      return `shard ${event.shard} is formed`;
    case 'retired':
      return `shard ${event.shard} has given all its slots away, and goes`;
    case 'resharding':
      return event.slotsToGo === 0
        ? 'all slots are where they should be'
        : `${event.slotsToGo} slots have yet to go to other shards`;
    case 'gone':
      return `${event.name} is gone${event.data === '' ? '' : `; its data stays in ${event.data}`}`;
    case 'settled':
      return 'shards and members are as asked for';
    case 'disk-gone':
      return `the data directory of ${event.name} is gone; it starts again with an empty one`;
    case 'stuck':
      return `${event.name} is stuck: it failed its liveness probe`;
    case 'damaged':
      return `${event.member} has damaged data (${event.code}); the data is kept in ${event.keptIn}, and the member is rebuilt from the others`;
    case 'membership':
      return `${event.member || event.memberId} ${MEMBERSHIP[event.change]}`;
    case 'exited': {
      if (event.restartInMs === null) return null;
      const how =
        event.signal === null
          ? `ended with exit code ${event.code ?? 'unknown'} (see ${event.logFile})`
          : `was ended by ${event.signal}`;
      return `${event.name} ${how}; starting it again in ${seconds(event.restartInMs)}`;
    }
    default:
      return null;
  }
}

/** Name, role and address of every member, as a table. */
export async function memberLines(cluster: LocalCluster): Promise<string[]> {
  const members = cluster.members();
  const width = Math.max(...members.map(({ name }) => name.length));
  return await Promise.all(
    members.map(async ({ name, kind, ports }) => {
      const status = await cluster.statusOf(name).catch(() => null);
      const role = status?.damage ? 'damaged' : (status?.role ?? 'not answering');
      const address = kind === 'data' ? `127.0.0.1:${ports.client}` : '';
      return `${name.padEnd(width)}  ${role.padEnd(8)}  ${address}`.trimEnd();
    }),
  );
}

/** Where its ports are, as a range. */
export function portsLine(cluster: LocalCluster): string {
  const ports = portsOf(cluster.members().map((member) => member.ports));
  return `ports ${ports[0]} to ${ports.at(-1)} of ${LOOPBACK}`;
}

/** Where clients of Sentinel ask, and by which name; null where there are several primaries. */
export function sentinelLine(cluster: LocalCluster): string | null {
  const members = cluster.members().filter(({ ports }) => ports.sentinel !== 0);
  if (new Set(members.map(({ shard }) => shard)).size !== 1) return null;
  const addresses = members.map(({ ports }) => `${LOOPBACK}:${ports.sentinel}`);
  return `Sentinel ${addresses.join(', ')}, master name ${cluster.name}`;
}

/** `1.2 s`, `85 ms`. */
export function seconds(ms: number): string {
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

/** Where a backup is, and what is in it. */
export function backupLine({ object, manifest: { parts, completedAt } }: ListedBackup): string {
  const { records, sizeBytes } = totalsOf(parts);
  return `${object}  ${completedAt}  ${records} keys  ${size(sizeBytes)}`;
}

/** Resolves at the first SIGINT, SIGTERM or SIGHUP. From the second on they end the process at once. */
export function untilInterrupted(): Promise<'interrupted'> {
  return new Promise((resolve) => {
    let count = 0;
    const onSignal = (): void => {
      count++;
      if (count > 1) process.exit(130);
      resolve('interrupted');
    };
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, onSignal);
  });
}
