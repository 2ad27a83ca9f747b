/**
 * Checks that the connection instructions in the README, the chart's notes and the manual work when pasted unchanged.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { eventually } from '#base/testing/eventually.ts';
import { blockOf, lineOf, withReal } from '../docs/excerpts.ts';
import { ClientPod } from './client-pod.ts';
import { Namespace } from './cluster.ts';
import { clientsImage } from './images.ts';
import { Terminal } from './pasted.ts';
import { RELEASE, SYSTEM_NAMESPACE } from './setup.ts';
import { run } from './shell.ts';

const OTHER_NAMESPACE = 'e2e-connect-web';

let namespace: Namespace;
let other: Namespace;
let terminal: Terminal;
let pod: ClientPod;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-connect');
  other = await Namespace.create(OTHER_NAMESPACE);
  terminal = await Terminal.open(namespace);
});

afterAll(async () => {
  await terminal.close();
  await Promise.all([namespace.drop(), other.drop()]);
});

/** Runs a program from the manual in the client pod, in a folder that contains `ca.crt`, as on a user's machine. */
function runProgram(language: string, text: string): Promise<string> {
  const interpreters: Readonly<Record<string, string>> = {
    sh: 'sh -s',
    python: 'python3 -',
    js: 'node --input-type=module -',
  };
  // Node resolves packages from the working directory.
  const folder = 'mkdir -p /tmp/here && cd /tmp/here && ln -sf /clients/node_modules /ca/ca.crt .';
  return pod.script(['sh', '-c', `${folder} && exec ${interpreters[language]}`], text);
}

function password(): Promise<string> {
  const line = lineOf('docs/how-to/connect.md', 'export REDIS_password');
  return terminal.paste(`${line}\nprintf %s "$REDIS_password"`);
}

test('README: the instructions create a cluster and write a key', async () => {
  const first = blockOf('README.md', 'kind: MemoryCluster');
  try {
    expect(await terminal.paste(first)).toMatch(/^OK$/m);
    const expiry = first
      .trimEnd()
      .split('\n')
      .slice(-2)
      .join('\n')
      .replace('set greeting hello', 'hexpire cart 60 fields 1 item');
    expect(await terminal.paste(expiry)).toMatch(/^-2$/m);
  } finally {
    // The later tests are independent of this result and need the pod even if it failed.
    pod = await ClientPod.start(namespace, {
      caConfigMap: 'shop-ca',
      connectionSecret: 'shop-connection',
    });
  }
});

test("the chart's notes create a cluster and write a key", async () => {
  const notes = await run('helm', ['get', 'notes', RELEASE, '--namespace', SYSTEM_NAMESPACE]);
  const [, lines = ''] = /and write a key:\n\n((?: {2}.*\n)+)/.exec(notes) ?? [];
  expect(await terminal.paste(lines.replaceAll(/^ {2}/gm, ''))).toMatch(/^OK$/m);
});

test('redis-cli in a member pod runs typed commands', async () => {
  const execLine = blockOf('docs/how-to/connect.md', 'kubectl exec');
  expect(await terminal.paste(execLine, `${await password()}\nget greeting\n`)).toMatch(/^hello$/m);
});

test('the connection Secret has a primary URI that accepts all writes from a client without cluster support', async () => {
  const { data } = await namespace.get<{ data: Record<string, string> }>(
    'secret',
    'shop-connection',
  );
  const { primaryEndpoint } = (await namespace.cluster('shop')).status;
  const uri = Buffer.from(data['primaryUri'], 'base64').toString();
  expect(uri).toBe(
    `rediss://default:${await password()}@${primaryEndpoint?.address}:${primaryEndpoint?.port}`,
  );
  const output = await runProgram(
    'python',
    `import redis
client = redis.from_url("${uri}", ssl_ca_certs="ca.crt")
print(sum(client.set(f"key:{at}", at) for at in range(40)), "of 40")
`,
  );
  expect(output).toContain('40 of 40');
});

test("from a pod: the manual's envFrom and mount are all that an application needs", async () => {
  const { spec } = parse(
    withReal(blockOf('docs/how-to/connect.md', 'envFrom'), { 'my-app': clientsImage() }),
  ) as { spec: object };
  const app = await ClientPod.start(namespace, { name: 'app', caConfigMap: '', podSpec: spec });
  const program = 'redis-cli -c --no-auth-warning -u "$REDIS_uri" --cacert /ca/ca.crt get greeting';
  expect(await app.exec(['sh', '-c', program])).toBe('hello\n');
});

test("from a pod: the manual's example program works", async () => {
  const program = blockOf('docs/how-to/connect.md', 'REDIS_primaryUri');
  expect(await runProgram('python', program)).toBe('1\n');
});

test("through Sentinel: the manual's example program works", async () => {
  const program = blockOf('docs/how-to/connect.md', 'import Sentinel');
  expect(await runProgram('python', program)).toBe('2\n');
});

test("the members' certificates cover their short DNS names within the namespace", async () => {
  const program = `import os, redis
for at in (1, 2):
    host = f"shop-0001-00{at}-0.shop-nodes"
    print(redis.Redis(host=host, password=os.environ["REDIS_password"], ssl=True, ssl_ca_certs="ca.crt").ping())
`;
  // DNS resolves a pod's name only some time after the pod is ready.
  const output = await eventually('both answer', 60_000, () => runProgram('python', program));
  expect(output).toBe('True\nTrue\n');
});

/** Starts the port-forward command `forward` and sends a Redis command to its local port. */
async function askThrough(forward: string, command: string, argument: string): Promise<unknown> {
  // Use any free local port, because a Redis may already be running on this machine.
  const output = await terminal.leaveRunning(forward.replace(/ (?:\d+:)?(\d+)(?: &)?$/, ' :$1'));
  const port = Number(/:(\d+) ->/.exec(output)?.[1]);
  const ca = readFileSync(join(terminal.folder, 'ca.crt'));
  const client = new Redis({ host: 'localhost', port, password: await password(), tls: { ca } });
  try {
    return await client.call(command, argument);
  } finally {
    client.disconnect();
  }
}

test('from your machine: kubectl port-forward works, and the certificate is valid for localhost', async () => {
  await terminal.paste(lineOf('docs/how-to/connect.md', '> ca.crt'));
  const forward = lineOf('docs/how-to/connect.md', 'port-forward svc/');
  expect(await askThrough(forward, 'GET', 'greeting')).toBe('hello');
});

test('from your machine: a port for each data member', async () => {
  const first = lineOf('docs/how-to/connect.md', '7001:6379');
  expect(await askThrough(first, 'CLUSTER', 'NODES')).toMatch(/shop-0001-001.* myself/);
  const second = lineOf('docs/how-to/connect.md', '7002:6379');
  expect(await askThrough(second, 'CLUSTER', 'NODES')).toMatch(/shop-0001-002.* myself/);
});

test('from your machine: each client in the manual works, with and without the cluster protocol', async () => {
  const forwarded = ['6379=shop-primary:6379', '7001=POD1:6379', '7002=POD2:6379'].map((rule) =>
    rule.replace(/POD(\d)/, 'shop-0001-00$1-0.shop-nodes'),
  );
  const forwarding = pod.start(['node', 'forward.mjs', ...forwarded], {});
  await eventually('ports are forwarded', 30_000, async () =>
    forwarding.lines.includes('forwarding') ? true : undefined,
  );
  const redisCli = blockOf('docs/how-to/connect.md', 'set greeting');
  expect(
    await runProgram('sh', `${lineOf('docs/how-to/connect.md', 'REDISCLI_AUTH')}\n${redisCli}`),
  ).toBe('OK\n');
  const programs = [
    ['python', blockOf('docs/how-to/connect.md', 'Redis(host="localhost"')],
    ['js', blockOf('docs/how-to/connect.md', 'new Redis(')],
    ['js', blockOf('docs/how-to/connect.md', 'createClient')],
    ['python', blockOf('docs/how-to/connect.md', 'address_remap')],
    ['js', blockOf('docs/how-to/connect.md', 'natMap')],
    ['js', blockOf('docs/how-to/connect.md', 'nodeAddressMap')],
  ];
  for (const [language, text] of programs) {
    expect([text, await runProgram(language, text)]).toEqual([
      text,
      expect.stringMatching(/^(hello|b'hello')\n$/),
    ]);
  }
  await forwarding.stop();
});

test('from another namespace: connections time out, as the status explains, until access is granted as documented', async () => {
  const web = { web: OTHER_NAMESPACE };
  const admit = withReal(blockOf('docs/how-to/connect.md', 'namespaceSelector'), web);
  const copyCa = withReal(blockOf('docs/how-to/connect.md', 'create configmap'), web);
  await terminal.paste(copyCa);
  await terminal.paste(withReal(blockOf('docs/how-to/connect.md', 'create secret'), web));
  const stranger = await ClientPod.start(other, { caConfigMap: 'shop-ca' });
  const copied = await other.get<{ data: { password: string } }>('secret', 'shop-password');
  const ask = (): Promise<string> =>
    stranger.script(
      ['python3', '-'],
      `import redis
from redis.retry import Retry
from redis.backoff import NoBackoff
try:
    print(redis.Redis(host="shop-primary.${namespace.name}", ssl=True, ssl_ca_certs="/ca/ca.crt",
                      password="${atob(copied.data.password)}", socket_connect_timeout=3, retry=Retry(NoBackoff(), 0)).get("greeting"))
except redis.TimeoutError:
    print("time-out")
`,
    );
  expect(await ask()).toBe('time-out\n');
  const before = (await namespace.cluster('shop')).status.reachableFrom;
  expect(before).toMatch(/^namespace e2e-connect, if the network plugin enforces/);
  await terminal.paste(admit);
  await eventually('it is admitted', 60_000, async () =>
    (await ask()) === "b'hello'\n" ? true : undefined,
  );
});

test('an extra DNS name is added to the certificate without a restart', async () => {
  const pods = async (): Promise<readonly string[]> =>
    (await namespace.list('pod', 'holdfast.dev/cluster=shop')).map(({ metadata }) => metadata.uid);
  const before = await pods();
  await terminal.paste(blockOf('docs/how-to/tls-and-encryption.md', 'extraNames'));
  const output = await eventually('the certificate has the name', 120_000, async () => {
    const certificate = await runProgram(
      'python',
      `import socket, ssl
context = ssl.create_default_context(cafile="ca.crt")
link = context.wrap_socket(socket.create_connection(("shop", 6379)), server_hostname="redis.example.com")
print(link.getpeercert()["subjectAltName"])
`,
    );
    return certificate.includes('redis.example.com') ? certificate : undefined;
  });
  expect(output).toContain('localhost');
  expect(await pods()).toEqual(before);
});
