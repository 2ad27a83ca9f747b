/** Reads from the pods' logs which I/O path the members use. */
import type { Namespace } from './cluster.ts';

/** Returns the path of each member of a cluster, with a suffix if its volume has no direct I/O. */
export async function ioPathsOf(namespace: Namespace, cluster: string): Promise<string[]> {
  const selector = `holdfast.dev/cluster=${cluster},holdfast.dev/member`;
  const paths: string[] = [];
  for (const { metadata } of await namespace.list('pods', selector)) {
    const log = await namespace.kubectl('logs', metadata.name);
    const path = /"ioPath":"(\w+)"/.exec(log)?.[1] ?? 'unknown';
    paths.push(log.includes('uses buffered writes') ? `${path}, buffered` : path);
  }
  return paths;
}
