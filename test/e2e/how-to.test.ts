/** Applies the manifests in examples/how-to, which mirror a MemoryDB setup, and runs their example clients. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ClientPod } from './client-pod.ts';
import { Namespace } from './cluster.ts';
import { holdfastImage, PROJECT_FOLDER } from './images.ts';
import { Terminal } from './pasted.ts';
import { kubectl } from './shell.ts';

const FOLDER = join(PROJECT_FOLDER, 'examples', 'how-to');
const CLUSTER = 'my-memorydb-cluster';

let namespace: Namespace;
let pod: ClientPod;
let environment: Readonly<Record<string, string>>;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-how-to');
  for (const name of readdirSync(FOLDER)
    .filter((file) => file.endsWith('.yaml'))
    .toSorted()) {
    const input = program(name).replace('image: holdfast:dev', `image: ${holdfastImage()}`);
    await kubectl(['-n', namespace.name, 'apply', '-f', '-'], { input });
  }
  await namespace.ready(CLUSTER);
  await namespace.settled(CLUSTER);
  pod = await ClientPod.start(namespace, { caConfigMap: `${CLUSTER}-ca` });
  const { data } = await namespace.get<{ data: { password: string } }>(
    'secret',
    'app-user-password',
  );
  const { endpoint } = (await namespace.cluster(CLUSTER)).status;
  environment = {
    HOST: endpoint?.address ?? '',
    PASSWORD: Buffer.from(data.password, 'base64').toString(),
  };
});

afterAll(async () => {
  await namespace.drop();
});

const program = (name: string): string => readFileSync(join(FOLDER, name), 'utf8');

test('redis-py as a cluster client with TLS: set, get, hset with a mapping, hgetall', async () => {
  const output = await pod.script(['python3', '-'], program('client.py'), environment);
  expect(output).toContain('hello');
  expect(output).toContain("{'name': 'Ada', 'plan': 'free'}");
});

test('ioredis as a cluster client with TLS reads its own writes', async () => {
  const words = ['node', '--input-type=module', '-'];
  const output = await pod.script(words, program('client.mjs'), environment);
  expect(output).toContain('hello');
  expect(output).toMatch(/name: 'Ada'/);
});

test('ioredis needs no dnsLookup option for the full or the short name, and can read from replicas', async () => {
  const script = `
    import { readFileSync } from 'node:fs';
    import { Cluster } from 'ioredis';
    for (const host of [process.env.HOST, '${CLUSTER}']) {
      const tls = { rejectUnauthorized: true, ca: readFileSync('/ca/ca.crt') };
      const client = new Cluster([{ host, port: 6379 }], {
        redisOptions: { username: 'app-user', password: process.env.PASSWORD, tls },
        scaleReads: 'slave',
        clusterRetryStrategy: () => null,
      });
      await client.hset('order:1', { state: 'paid' });
      while ((await client.hget('order:1', 'state')) === null);
      console.log('paid');
      client.disconnect();
    }`;
  const output = await pod.script(['node', '--input-type=module', '-'], script, environment);
  expect(output.match(/paid/g)).toHaveLength(2);
});

test('the example Deployment has the endpoint, CA and password, and the command in its manifest returns PONG', async () => {
  await namespace.kubectl('rollout', 'status', 'deployment/my-app', '--timeout=120s');
  const [, line = ''] = /^# +(kubectl exec .+)$/m.exec(program('4-app.yaml')) ?? [];
  const terminal = await Terminal.open(namespace);
  try {
    expect(await terminal.paste(line)).toBe('PONG\n');
  } finally {
    await terminal.close();
  }
});

test('the example application counts its requests', async () => {
  const visit = "fetch('http://127.0.0.1:8080').then((reply) => reply.text()).then(console.log)";
  for (const count of [1, 2])
    expect(await namespace.kubectl('exec', 'deploy/my-app', '--', 'node', '-e', visit)).toContain(
      `visit ${count}`,
    );
});

test('every field of the example has an effect', async () => {
  const { status } = await namespace.cluster(CLUSTER);
  expect(status.inactiveFields).toEqual([]);
  expect(status.effective?.engineVersion).toBe('7.0');
});
