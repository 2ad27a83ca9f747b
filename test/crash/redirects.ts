/** Kills a shard's primary, and measures when members of other shards redirect clients to its successor. */
import { setTimeout as delay } from 'node:timers/promises';
import { request } from '#bench/servers/request.ts';
import { utf8 } from '#base/bytes.ts';
import { slotOfKey } from '#base/slot.ts';
import type { LocalCluster } from '#local/cluster.ts';

const POLL_MS = 10;
/** A killed primary may serve again after this time. Until then, a reply from it would predate the kill. */
const RESTART_MS = 1000;
const REDIRECTED_WITHIN_MS = 60_000;

/** Sends a command to a plaintext client port. Returns the raw reply, or the message of the error. */
export function replyOf(port: number, ...command: string[]): Promise<string> {
  return request({ port, caFile: null }, command, REDIRECTED_WITHIN_MS).catch((error: unknown) =>
    String(error),
  );
}

/** Returns the client ports of the data members outside `shard`. */
export function portsOutside(cluster: LocalCluster, shard: string): number[] {
  const others = cluster.members().filter((one) => one.kind === 'data' && one.shard !== shard);
  return others.map(({ ports }) => ports.client);
}

/** Returns the milliseconds from the kill until each of `ports` redirects to a member that serves the shard. */
export async function failOver(
  cluster: LocalCluster,
  shard: string,
  ports: readonly number[],
): Promise<number> {
  const primary = await cluster.primaryOf(shard);
  if (primary === null) throw new Error(`shard ${shard} has no primary`);
  const [range] = (await cluster.statusOf(primary)).slots;
  const key = keyIn(range);
  const startMs = performance.now();
  cluster.kill(primary, 'SIGKILL');
  for (const port of ports) {
    for (;;) {
      const redirect = await replyOf(port, 'EXISTS', key);
      const target = /MOVED \d+ .*:(\d+)/.exec(redirect)?.[1];
      const isDead = cluster
        .members()
        .some(({ name, ports: own }) => name === primary && own.client === Number(target));
      const isNew = !isDead || performance.now() - startMs > RESTART_MS;
      if (
        target !== undefined &&
        isNew &&
        (await replyOf(Number(target), 'EXISTS', key)).startsWith(':')
      )
        break;
      if (performance.now() - startMs > REDIRECTED_WITHIN_MS) {
        throw new Error(`port ${port} does not redirect to the primary of ${shard}: ${redirect}`);
      }
      await delay(POLL_MS);
    }
  }
  return performance.now() - startMs;
}

/** Returns a key in a slot range of the form `first-last`. */
function keyIn(range: string): string {
  const [first, last] = range.split('-').map(Number);
  for (let number = 0; ; number++) {
    const bytes = utf8(`probe:${number}`);
    const slot = slotOfKey(bytes, 0, bytes.length);
    if (slot >= first && slot <= last) return `probe:${number}`;
  }
}
