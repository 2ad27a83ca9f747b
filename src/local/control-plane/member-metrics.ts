/** Reads the metrics and the readiness of local members. It needs only the cluster's files, so it works from any process. */
import { join } from 'node:path';
import { parseMemberName } from '#control/topology/members.ts';
import { stringAt } from '#kube/object.ts';
import { type ClusterFiles, readJson } from '#local/files.ts';
import { LOOPBACK, type MemberPorts } from '#local/ports.ts';
import { readState } from '#local/state.ts';
import { capturesView, type CapturesView } from '#management/model/captures.ts';
import { type MemberMetrics, parseMemberMetrics } from '#management/model/metrics.ts';

const SCRAPE_TIMEOUT_MS = 5000;

interface LocalMember {
  readonly name: string;
  /** '' if unknown. */
  readonly role: string;
  readonly state: 'ready' | 'not ready' | 'unreachable';
}

export interface LocalMembers {
  readonly shards: readonly { readonly name: string; readonly members: readonly LocalMember[] }[];
  /** Has only the members that respond. */
  readonly metrics: ReadonlyMap<string, MemberMetrics>;
  /** Null if the cluster has no change capture. */
  readonly captures: LocalCaptures | null;
}

interface LocalCaptures {
  readonly view: CapturesView;
  /** The number of streams that are not open, or that no primary reports. */
  readonly closedStreams: number;
}

/** Returns null if the member does not respond. */
export function scrape(ports: MemberPorts): Promise<string | null> {
  return get(ports, '/metrics');
}

function get({ metrics }: MemberPorts, path: string): Promise<string | null> {
  const signal = AbortSignal.timeout(SCRAPE_TIMEOUT_MS);
  return fetch(`http://${LOOPBACK}:${metrics}${path}`, { signal })
    .then((response) => (response.ok ? response.text() : null))
    .catch(() => null);
}

/** A cluster of another folder may have taken the ports of a stopped one. */
function isOwn(metrics: string, dataFolder: string): boolean {
  const memberId = stringAt(readJson(join(dataFolder, 'identity.json')), 'content', 'memberId');
  return metrics.includes(`member_id="${memberId}"`);
}

export async function inspectMembers(files: ClusterFiles): Promise<LocalMembers> {
  const state = readState(files);
  const metrics = new Map<string, MemberMetrics>();
  const members = await Promise.all(
    Object.entries(state?.ports ?? {}).map(async ([name, ports]): Promise<LocalMember> => {
      const [text, ready] = await Promise.all([scrape(ports), get(ports, '/readyz')]);
      if (text === null || !isOwn(text, files.member(name).data))
        return { name, role: '', state: 'unreachable' };
      const own = parseMemberMetrics(text);
      metrics.set(name, own);
      return { name, role: own.role, state: ready === null ? 'not ready' : 'ready' };
    }),
  );
  const byShard = Map.groupBy(members, ({ name }) => parseMemberName(name)?.shard ?? '');
  const shards = [...byShard].map(([name, own]) => ({ name, members: own }));
  const definitions = state?.settings?.captures;
  if (definitions === undefined) return { shards, metrics, captures: null };
  const view = capturesView(shards, metrics);
  const declared = definitions.reduce((sum, { partitions }) => sum + partitions, 0);
  const open = view.streams.filter((one) => one.state === 'open').length;
  return { shards, metrics, captures: { view, closedStreams: Math.max(0, declared - open) } };
}
