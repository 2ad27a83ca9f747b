/** Migrates from a real Redis with a password, with the code blocks of the manual. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { blockOf } from '../docs/excerpts.ts';
import { ClientPod } from './client-pod.ts';
import { Namespace } from './cluster.ts';
import { Terminal } from './pasted.ts';

const PASSWORD = 'password-of-the-source';
const OTHER_PASSWORD = 'another-password';
const KEYS = 1000;
const WRITE = `for i = 1, ${KEYS} do redis.call('incr', 'count:' .. i) redis.call('lpush', 'list', i) end`;
/** Debian's redis-tools contains the server, which selects its mode by the name that it is called by. */
const START_REDIS =
  'ln -s /usr/bin/redis-check-rdb /tmp/redis-server && /tmp/redis-server --daemonize yes --dir /tmp --save "" ' +
  `--repl-diskless-sync-delay 0 --requirepass ${OTHER_PASSWORD}`;

let namespace: Namespace;
let terminal: Terminal;
let pod: ClientPod;

function source(password: string, ...command: string[]): Promise<string> {
  return pod.exec(['redis-cli', '-e', ...command], { REDISCLI_AUTH: password });
}

function waitFor(status: string, reason: string): Promise<number> {
  return namespace.waitFor('memorycluster', 'shop', { type: 'Following', status, reason }, 180_000);
}

beforeAll(async () => {
  namespace = await Namespace.create('e2e-follow-redis');
  [terminal, pod] = await Promise.all([
    Terminal.open(namespace),
    ClientPod.start(namespace, { name: 'redis', caConfigMap: '' }),
  ]);
  await terminal.installPlugin();
  await pod.exec(['sh', '-c', START_REDIS]);
  await terminal.paste('kubectl label pod redis app=redis\nkubectl expose pod redis --port 6379');
  await eventually('Redis responds', 60_000, () => source(OTHER_PASSWORD, 'ping'));
  await source(OTHER_PASSWORD, 'eval', WRITE, '0');
});

afterAll(async () => {
  await Promise.all([namespace.drop(), terminal.close()]);
});

test('a wrong password fails the preflight check before any member is created', async () => {
  const createSecret = blockOf('docs/how-to/migrate-from-redis.md', 'create secret');
  await terminal.paste(`REDIS_PASSWORD=${PASSWORD}\n${createSecret}`);
  const manifest = blockOf('docs/how-to/migrate-from-redis.md', 'kind: MemoryCluster');
  await terminal.paste('kubectl apply -f -', manifest);
  await waitFor('False', 'PreflightFailed');
  await eventually('the finding names the login', 60_000, async () => {
    const { status } = await namespace.cluster('shop');
    expect(JSON.stringify(status.follow?.findings)).toMatch(/login|password|WRONGPASS/i);
    return true;
  });
  expect(JSON.stringify(await namespace.cluster('shop'))).not.toContain(PASSWORD);
  expect(await namespace.list('statefulset,pvc', 'holdfast.dev/cluster=shop')).toEqual([]);
});

test('once the password matches, the cluster copies and follows the source', async () => {
  await source(OTHER_PASSWORD, 'config', 'set', 'requirepass', PASSWORD);
  await waitFor('True', 'Replicating');
  // Replication needs only the primary, but `holdfast status` fails until every member is ready.
  await eventually('every member is ready', 120_000, async () => {
    expect((await namespace.cluster('shop')).status.shards).toMatchObject([{ state: 'available' }]);
    return true;
  });
  await source(PASSWORD, 'eval', WRITE, '0');
  const status = await terminal.paste(
    blockOf('docs/how-to/migrate-from-redis.md', 'holdfast status'),
  );
  expect(status).toContain('redis:6379');
  await eventually('the write is replicated', 120_000, async () => {
    const value = await terminal.paste('kubectl holdfast connect shop -- get count:1');
    return value.trim() === '2' ? true : undefined;
  });
});

test('after the promotion, the data is equal and the cluster accepts writes', async () => {
  await source(PASSWORD, 'eval', WRITE, '0');
  const startedMs = performance.now();
  await terminal.paste(blockOf('docs/how-to/migrate-from-redis.md', 'holdfast promote'));
  const elapsedMs = Math.round(performance.now() - startedMs);
  console.log(`e2e: the cutover took ${elapsedMs} ms, including the start of the CLI`);
  const forwarding = await terminal.leaveRunning(
    'kubectl port-forward --address 127.0.0.1 pod/redis :6379',
  );
  const [address] = /127\.0\.0\.1:\d+/.exec(forwarding) ?? [''];
  // The command fails if the databases differ.
  await terminal.paste(
    `HOLDFAST_SOURCE_PASSWORD=${PASSWORD} kubectl holdfast compare redis://${address} shop`,
  );
  expect((await terminal.paste('kubectl holdfast connect shop -- incr count:1')).trim()).toBe('4');
});

test('the operator deletes the replicator and its spool', async () => {
  await eventually('no object of the replicator remains', 120_000, async () => {
    const names = await namespace.kubectl(
      'get',
      'deployment,pod,pvc,secret,networkpolicy',
      '-o',
      'name',
    );
    expect(names).not.toContain('replicator');
    return true;
  });
});
