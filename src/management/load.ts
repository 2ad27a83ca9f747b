/** Measures the load of each shard, such as its command rate, by scraping the members' metrics twice. */
import { loadOf, type ShardLoad } from '#management/model/load.ts';
import { ManagementError } from './errors.ts';
import { findCluster, type Kube } from './kube.ts';
import { listMemberPods, scrapeMembers } from './members.ts';

/** The time between the two scrapes. It is long enough for a stable command rate. */
const SCRAPE_INTERVAL_MS = 1000;

/** `hidden` lists the data that could not be read. */
export async function measureLoad(
  kube: Kube,
  name: string,
): Promise<{ readonly shards: readonly ShardLoad[]; readonly hidden: readonly string[] }> {
  const cluster = await findCluster(kube, name);
  const hidden: string[] = [];
  const pods = await listMemberPods(kube, kube.namespace, name, hidden);
  const before = await scrapeMembers(kube, pods ?? new Map(), hidden);
  const fromMs = performance.now();
  if (before.size === 0) {
    throw new ManagementError(
      'unavailable',
      hidden.join('\n') || `no member of ${name} is running`,
    );
  }
  await new Promise((resolve) => setTimeout(resolve, SCRAPE_INTERVAL_MS));
  const after = await scrapeMembers(kube, pods ?? new Map(), hidden);
  const shards = loadOf(cluster, before, after, (performance.now() - fromMs) / 1000);
  return { shards, hidden };
}
