/**
 * Measures the operator with many clusters or many shards. The operator runs here, against a real Kubernetes that has
 * the CRDs but no operator, and its members are stand-ins. docs/how-to/size-the-operator.md has the method. Linux only.
 * Usage: npm run bench:operator -- KUBECONFIG [--clusters N] [--shards N] [--keep] [PHASE…]
 */
import { randomUUID } from 'node:crypto';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { API_VERSION } from '#api/kinds.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { LABELS } from '#api/names.ts';
import { until } from '#base/testing/eventually.ts';
import { formatNumber, mebibytes, table } from '#bench/measure/markdown.ts';
import { KubeClient } from '#kube/client.ts';
import { chooseCluster } from '#kube/kubeconfig.ts';
import { stringAt } from '#kube/object.ts';
import { apply, FakeNodes, NAMESPACE, PLACEMENT, watch, ZONES } from './fake-nodes.ts';
import { Operator } from './operator.ts';
import type { StandIn } from './stand-in.ts';

const MEMBERS_PER_SHARD = 3;
const POLL_MS = 20;
/** A phase has ended when the operator has sent no peer list and written no object for this long. */
const QUIET_MS = 5000;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    clusters: { type: 'string', default: '1' },
    shards: { type: 'string', default: '1' },
    /** The length of the phases `idle` and `degraded`. */
    seconds: { type: 'string', default: '60' },
    /** Keeps the clusters for another run. Its start is faster if Kubernetes has not noticed the missing nodes. */
    keep: { type: 'boolean', default: false },
    program: { type: 'string', default: join(import.meta.dirname, '../../dist/operator/main.js') },
    /** The default is that of the chart. */
    'node-options': { type: 'string', default: '--max-old-space-size=320 --max-semi-space-size=4' },
  },
});
const [kubeconfig = '', ...chosen] = positionals;
if (kubeconfig === '') throw new Error('usage: npm run bench:operator -- KUBECONFIG [OPTION…]');
const [clusterCount, numShards] = [values.clusters, values.shards].map(Number);
const { config } = chooseCluster({ kubeconfig, context: '' });
const client = new KubeClient({ config, deadlineMs: 120_000 });
const startOperator = (): Promise<Operator> =>
  Operator.start([...values['node-options'].split(' '), values.program], resolve(kubeconfig));

// The operator is stopped on exit.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
await apply(client, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } });
const clusters = await watch(client, 'MemoryCluster');
const nodes = new FakeNodes(client, await watch(client, 'Pod'));
await nodes.start();
let operator = await startOperator();

function statuses(): readonly Partial<MemoryClusterStatus>[] {
  return clusters.cache.all().map((cluster) => cluster['status'] ?? {});
}

function reportedMembers() {
  return statuses().flatMap(({ shards = [] }) => shards.flatMap(({ members }) => members));
}

function isAvailable(): boolean {
  const available = reportedMembers().filter(({ state }) => state === 'available');
  return (
    available.length === clusterCount * numShards * MEMBERS_PER_SHARD &&
    statuses().every(({ phase, acl }) => phase === 'available' && acl?.appliedRevision !== 0)
  );
}

async function untilQuiet(): Promise<void> {
  await until(async () => {
    const changes = async () => nodes.traffic.peerLists + (await operator.usage()).writes;
    const before = await changes();
    await sleep(QUIET_MS);
    const isReconciled = (await operator.usage()).reconciles >= clusterCount;
    return isReconciled && isAvailable() && (await changes()) === before;
  }, 'the clusters to settle');
}

function primaries(): readonly StandIn[] {
  return [...nodes.standIns.values()].filter(({ shard, member }) => shard.primary === member.name);
}

/** Fails the members, and returns the time until the pods of all new primaries have the role label. */
async function failOver(failed: readonly StandIn[], how: 'crashed' | 'hung'): Promise<number> {
  const successors = failed.flatMap((standIn) => standIn.fail(how) ?? []);
  const isLabeled = (one: StandIn): boolean =>
    nodes.podOf(one)?.metadata.labels?.[LABELS.role] === 'primary';
  const labeled = until(() => successors.every(isLabeled), 'the role labels', POLL_MS);
  // A kubelet reports the exit of a container at once.
  if (how === 'crashed') for (const standIn of failed) await nodes.reportReady(standIn, false);
  return labeled;
}

async function repair(): Promise<void> {
  for (const standIn of nodes.standIns.values()) {
    const { state } = standIn;
    standIn.state = 'running';
    if (state === 'crashed') await nodes.reportReady(standIn, true);
  }
  await until(isAvailable, 'the repair', POLL_MS);
}

/** Each phase returns its duration in milliseconds. */
const PHASES: Readonly<Record<string, () => Promise<number>>> = {
  async create() {
    const available = until(isAvailable, 'the clusters', 500);
    for (let index = 0; index < clusterCount; index++) {
      const metadata = { name: `cluster-${index}`, namespace: NAMESPACE };
      const spec = { numShards, numReplicasPerShard: 1, ...PLACEMENT };
      await apply(client, { apiVersion: API_VERSION, kind: 'MemoryCluster', metadata, spec });
    }
    const durationMs = await available;
    await untilQuiet();
    return durationMs;
  },
  idle: () => sleep(Number(values.seconds) * 1000, Number(values.seconds) * 1000),
  crash: () => failOver(primaries().slice(-1), 'crashed'),
  hang: () => failOver(primaries().slice(0, 1), 'hung'),
  zone() {
    const isInZone = (one: StandIn) => stringAt(nodes.podOf(one), 'spec', 'nodeName') === zone;
    const zone = stringAt(nodes.podOf(primaries()[0]), 'spec', 'nodeName');
    return failOver([...nodes.standIns.values()].filter(isInZone), 'hung');
  },
  async degraded() {
    await failOver(primaries().slice(-1), 'crashed');
    return PHASES['idle']();
  },
  /** One member gets another ID, as after the replacement of its disk. */
  async replace() {
    const [standIn] = [...nodes.standIns.values()].filter(({ member }) => member.kind === 'log');
    standIn.memberId = randomUUID().replaceAll('-', '');
    await nodes.reportReady(standIn, true);
    const isReported = () => reportedMembers().some((one) => one.memberId === standIn.memberId);
    return until(isReported, 'the new member ID', POLL_MS);
  },
  async restart() {
    const sent = nodes.traffic.peerLists + nodes.standIns.size;
    const startedMs = performance.now();
    await operator.stop();
    operator = await startOperator();
    await until(() => nodes.traffic.peerLists >= sent, 'the peer lists', POLL_MS);
    return performance.now() - startedMs;
  },
};

async function totals(): Promise<number[]> {
  const { cpuSeconds, reconciles, reads, writes } = await operator.usage();
  const { requests, handshakes, peerLists, peerListBytes } = nodes.traffic;
  const ofMembers = [requests, handshakes, peerLists, peerListBytes / 2 ** 20];
  return [cpuSeconds, reconciles, reads, writes, ...ofMembers];
}

async function measure(phase: string): Promise<readonly string[]> {
  // The totals of a new process start at zero.
  const before = (await totals()).fill(0, 0, phase === 'restart' ? 4 : 0);
  const durationMs = await PHASES[phase]();
  const used = (await totals()).map((total, at) => total - before[at]);
  const { peakBytes, anonymousBytes } = operator.memory();
  const row = [
    phase,
    ...[durationMs / 1000, ...used].map(formatNumber),
    ...[anonymousBytes, peakBytes].map(mebibytes),
  ];
  console.error(row.join(' | '));
  await repair();
  return row;
}

async function largestObjects(): Promise<string> {
  const rows: string[][] = [];
  const kinds = ['MemoryCluster', 'ConfigMap', 'Secret', 'StatefulSet', 'Pod'] as const;
  for (const kind of [...kinds, 'PersistentVolumeClaim', 'Service'] as const) {
    const { items } = await client.list(kind, NAMESPACE);
    const largest = (parts: readonly unknown[]): string =>
      formatNumber(Math.max(...parts.map((part) => JSON.stringify(part ?? {}).length)));
    const annotations = items.map(({ metadata }) => metadata.annotations);
    rows.push([kind, String(items.length), largest(items), largest(annotations)]);
  }
  return table(['Kind', 'Objects', 'Largest, bytes of JSON', 'Largest annotations'], rows);
}

try {
  if (clusters.cache.size > 0) {
    await untilQuiet();
  }
  const rows: (readonly string[])[] = [];
  for (const phase of chosen.length > 0 ? chosen : Object.keys(PHASES)) {
    rows.push(await measure(phase));
  }
  const head =
    'Phase,Seconds,CPU seconds,Reconciles,API reads,API writes,Admin requests,TLS handshakes,' +
    'Peer lists,MiB of peer lists,Anonymous memory,Peak resident memory';
  console.log(`${table(head.split(','), rows)}\n\n${await largestObjects()}`);
} finally {
  await operator.stop();
  if (!values.keep) {
    // Kubernetes removes the pods of a deleted node without waiting for a kubelet.
    for (const node of ZONES) await client.delete('Node', '', node);
    await client.delete('Namespace', '', NAMESPACE);
  }
}
process.exit(0);
