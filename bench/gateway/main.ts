/**
 * Measures DescribeClusters for 100 clusters of three shards, and the gateway's peak memory. The gateway runs here with
 * the chart's flags, against a real API server that has the CRDs but no operator. Linux only.
 * Usage: npm run bench:gateway -- KUBECONFIG
 */
import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { MemoryDB } from '@aws-sdk/client-memorydb';
import { API_VERSION } from '#api/kinds.ts';
import { invariant } from '#base/invariant.ts';
import { KubeClient, PATCH } from '#kube/client.ts';
import { pathOf } from '#kube/kinds.ts';
import { chooseCluster } from '#kube/kubeconfig.ts';
import { numberAt } from '#kube/object.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { NOW, serving } from '#operator/controllers/memorycluster/testing/observations.ts';

const CLUSTERS = 100;
const ROUNDS = 30;
const CONCURRENT_CALLS = 20;
const NAMESPACE = `bench-gateway-${process.pid}`;
const KEY = { accessKeyId: 'BENCH', secretAccessKey: randomUUID() };

const [, , kubeconfig = ''] = process.argv;
if (kubeconfig === '') throw new Error('usage: npm run bench:gateway -- KUBECONFIG');
const { config, server } = chooseCluster({ kubeconfig, context: '' });
const kube = new KubeClient({ config });
const folder = mkdtempSync(join(tmpdir(), 'holdfast-bench-'));

function kubectl(line: string): string {
  const words = ['--kubeconfig', kubeconfig, '-n', NAMESPACE, ...line.split(' ')];
  return execFileSync('kubectl', words, { encoding: 'utf8' });
}

/** The status is applied as the operator applies it, because its managed fields double the size of an object. */
async function createClusters(): Promise<void> {
  const { status } = plan(serving({ spec: { numShards: 3 } }), NOW);
  for (let index = 0; index < CLUSTERS; index++) {
    const metadata = { name: `cluster-${index}`, namespace: NAMESPACE };
    const object = { apiVersion: API_VERSION, kind: 'MemoryCluster', metadata };
    await kube.create({ ...object, spec: { numShards: 3, paused: true } }, 'bench');
    await kube.request({
      method: 'PATCH',
      path: pathOf('MemoryCluster', NAMESPACE, metadata.name, 'status'),
      query: { fieldManager: 'bench' },
      contentType: PATCH.apply,
      body: { ...object, status },
    });
  }
}

function startGateway(): ChildProcessWithoutNullStreams {
  kubectl('create role read --verb=list --resource=memoryclusters');
  kubectl('create role impersonate --verb=impersonate --resource=serviceaccounts');
  kubectl(`create rolebinding read --role=read --serviceaccount=${NAMESPACE}:caller`);
  kubectl(
    `create rolebinding impersonate --role=impersonate --serviceaccount=${NAMESPACE}:default`,
  );
  const files = {
    token: kubectl('create token default'),
    'ca.crt': kubectl('get configmap kube-root-ca.crt -o jsonpath={.data.ca\\.crt}'),
    'session/session-key': randomUUID(),
    'tls/tls.key': '',
    [`keys/${NAMESPACE}/caller/AWS_ACCESS_KEY_ID`]: KEY.accessKeyId,
    [`keys/${NAMESPACE}/caller/AWS_SECRET_ACCESS_KEY`]: KEY.secretAccessKey,
  };
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  const request =
    'req -x509 -nodes -subj /CN=bench -addext subjectAltName=IP:127.0.0.1 -keyout tls.key -out tls.crt';
  execFileSync('openssl', request.split(' '), { cwd: join(folder, 'tls'), stdio: 'ignore' });
  const { hostname, port } = new URL(server);
  const env = { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port || '443' };
  const v8 = ['--max-old-space-size=128', '--max-semi-space-size=4'];
  const flags = [
    '--host=127.0.0.1',
    '--port=0',
    `--secrets=${folder}`,
    `--service-account=${folder}`,
  ];
  const main = join(import.meta.dirname, '../../dist/gateway/main.js');
  return spawn(process.execPath, [...v8, main, ...flags], { env });
}

async function time(what: string, call: () => Promise<unknown>): Promise<number> {
  const times: number[] = [];
  while (times.length < ROUNDS) {
    const startedMs = performance.now();
    await call();
    times.push(Math.round(performance.now() - startedMs));
  }
  times.sort((one, other) => one - other);
  console.log(`${what}: median ${times[ROUNDS / 2]} ms, maximum ${times[ROUNDS - 1]} ms`);
  return times[ROUNDS / 2];
}

async function measure(gateway: ChildProcessWithoutNullStreams): Promise<void> {
  const [line] = await once(gateway.stdout, 'data');
  const db = new MemoryDB({
    endpoint: `https://127.0.0.1:${numberAt(JSON.parse(String(line)), 'address', 'port')}`,
    region: 'us-east-1',
    credentials: KEY,
    defaultsMode: 'standard',
    requestHandler: { httpsAgent: { ca: readFileSync(join(folder, 'tls/tls.crt')) } },
  });
  const describe = async (): Promise<void> => {
    const { Clusters = [] } = await db.describeClusters({ ShowShardDetails: true });
    invariant(
      Clusters.flatMap(({ Shards = [] }) => Shards).length === 3 * CLUSTERS,
      'the reply has every shard',
    );
  };
  const printPeak = (what: string): void => {
    const kib = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${gateway.pid}/status`, 'utf8'))?.[1];
    console.log(`peak resident memory ${what}: ${Math.round(Number(kib) / 1024)} MiB`);
  };
  printPeak('at startup');
  const directMs = await time('listing from the API server', () =>
    kube.list('MemoryCluster', NAMESPACE),
  );
  console.log(`ratio: ${((await time('DescribeClusters', describe)) / directMs).toFixed(2)}`);
  printPeak(`after ${ROUNDS} calls`);
  await Promise.all(Array.from({ length: CONCURRENT_CALLS }, describe));
  printPeak(`after ${CONCURRENT_CALLS} concurrent calls`);
}

kubectl(`create namespace ${NAMESPACE}`);
try {
  await createClusters();
  const gateway = startGateway();
  await measure(gateway).finally(() => gateway.kill('SIGKILL'));
} finally {
  kube.close();
  rmSync(folder, { recursive: true });
  kubectl(`delete namespace ${NAMESPACE} --wait=false`);
}
