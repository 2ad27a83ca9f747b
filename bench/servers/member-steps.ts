/** Takes a snapshot of a shard's only member, and crashes it. */
import { until } from '#base/testing/eventually.ts';
import type { HoldfastServer } from './holdfast.ts';

const POLL_MS = 100;

export function adminOf({ cluster }: HoldfastServer): ReturnType<typeof cluster.clientOf> {
  return cluster.clientOf(cluster.members()[0].name);
}

/** Resolves with the size of the file. */
export async function takeSnapshot(server: HoldfastServer): Promise<number> {
  const admin = adminOf(server);
  const { index } = await admin.checkpoint();
  const find = async () => (await admin.snapshots(index)).files.find((file) => file.index >= index);
  await until(async () => (await find()) !== undefined, 'a snapshot', POLL_MS);
  return (await find())?.sizeBytes ?? 0;
}

/** Resolves when the member serves again, with the seconds since its new process started. */
export async function crash(server: HoldfastServer): Promise<number> {
  const [{ name }] = server.cluster.members();
  const killedMs = performance.now();
  server.cluster.kill(name, 'SIGKILL');
  await until(() => server.startedMs(name) > killedMs, 'a new process');
  const serves = () =>
    adminOf(server)
      .status()
      .then(
        ({ role, ready }) => role === 'primary' && ready,
        () => false,
      );
  await until(serves, 'the restart', POLL_MS);
  return (performance.now() - server.startedMs(name)) / 1000;
}
