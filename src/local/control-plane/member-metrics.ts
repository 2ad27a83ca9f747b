/** Reads the metrics of local members. It needs only the cluster's files, so it works from any process. */
import { join } from 'node:path';
import { parseMemberName } from '#control/topology/members.ts';
import { stringAt } from '#kube/object.ts';
import { type ClusterFiles, readJson } from '#local/files.ts';
import { LOOPBACK, type MemberPorts } from '#local/ports.ts';
import { readState } from '#local/state.ts';
import { capturesView, type CapturesView } from '#management/model/captures.ts';
import { type MemberMetrics, parseMemberMetrics } from '#management/model/metrics.ts';

const SCRAPE_TIMEOUT_MS = 5000;

export interface LocalCaptures {
  readonly view: CapturesView;
  /** True if any member responds. */
  readonly running: boolean;
  /** The number of streams that are not open, or that no primary reports. */
  readonly closedStreams: number;
}

/** Returns null if the member does not respond. */
export function scrape({ metrics }: MemberPorts): Promise<string | null> {
  const signal = AbortSignal.timeout(SCRAPE_TIMEOUT_MS);
  return fetch(`http://${LOOPBACK}:${metrics}/metrics`, { signal })
    .then((response) => (response.ok ? response.text() : null))
    .catch(() => null);
}

/** A cluster of another folder may have taken the ports of a stopped one. */
function isOwn(metrics: string, dataFolder: string): boolean {
  const memberId = stringAt(readJson(join(dataFolder, 'identity.json')), 'content', 'memberId');
  return metrics.includes(`member_id="${memberId}"`);
}

/** Returns null if the cluster has no change capture. */
export async function readCaptures(files: ClusterFiles): Promise<LocalCaptures | null> {
  const state = readState(files);
  if (state?.settings?.captures === undefined) return null;
  const metrics = new Map<string, MemberMetrics>();
  const all = await Promise.all(
    Object.entries(state.ports).map(async ([name, ports]) => {
      const text = await scrape(ports);
      if (text !== null && isOwn(text, files.member(name).data))
        metrics.set(name, parseMemberMetrics(text));
      return { name };
    }),
  );
  const byShard = Map.groupBy(all, ({ name }) => parseMemberName(name)?.shard ?? '');
  const shards = [...byShard].map(([name, members]) => ({ name, members }));
  const view = capturesView(shards, metrics);
  const declared = state.settings.captures.reduce((sum, { partitions }) => sum + partitions, 0);
  const open = view.streams.filter((one) => one.state === 'open').length;
  return { view, running: metrics.size > 0, closedStreams: Math.max(0, declared - open) };
}
