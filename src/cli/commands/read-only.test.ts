/** Tests the read-only subcommands `users`, `top` and `logs`. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CLUSTERS, Kubernetes, withCondition } from '#cli/testing/kubernetes.ts';
import { logs } from './logs.ts';
import { top } from './top.ts';
import { users } from './access/users.ts';

const HOLDFAST_API = '/apis/holdfast.dev/v1alpha1/namespaces/app';
let kube: Kubernetes;

beforeEach(async () => {
  kube = new Kubernetes();
  await kube.start();
});

afterEach(async () => {
  await kube.stop();
});

test('users reports that an open cluster gives every client full access', async () => {
  kube.putCluster();
  const { stdout, exitCode } = await kube.run(users, ['shop']);
  expect(stdout).toContain('shop ACL open-access is applied\nevery client has full access');
  expect(exitCode).toBe(0);
});

function putUser(name: string, ready: string, message: string, passwordCount: number): void {
  kube.server.put(`${HOLDFAST_API}/users`, {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'User',
    metadata: { name, namespace: 'app' },
    spec: {
      accessString: 'on ~* +@read',
      authenticationMode: { type: 'password', passwords: [{ name, key: 'password' }] },
    },
    status: { passwordCount, conditions: [{ type: 'Ready', status: ready, message }] },
  });
}

test('users lists the permissions of each user and names a missing Secret', async () => {
  const cluster = kube.putCluster({}, (status) =>
    withCondition(status, 'ACLSynced', 'False', 'ACLNotReady', 'users that cannot be used: second'),
  );
  kube.server.put(CLUSTERS, { ...cluster, spec: { aclName: 'staff' } });
  putUser('first', 'True', 'the user is active', 1);
  putUser('second', 'False', 'there is no Secret second', 0);
  kube.server.put(`${HOLDFAST_API}/acls`, {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'ACL',
    metadata: { name: 'staff', namespace: 'app' },
    spec: { userNames: ['first', 'second', 'default'] },
  });
  const { stdout, exitCode } = await kube.run(users, ['shop']);
  expect(stdout).toBe(`shop ACL staff is not fully applied
USER     STATE      PASSWORDS  ACCESS
first    ready      1 of 1     on ~* +@read
second   not ready  0 of 1     there is no Secret second
default  off                   User default does not exist: clients must log in with a user name
users that cannot be used: second
`);
  expect(exitCode).toBe(1);
});

test('top counts commands and syncs between two scrapes', async () => {
  kube.putCluster();
  const text = (commands: number): string =>
    `holdfast_role{role="primary"} 1\nholdfast_commands_total{command="get"} ${commands}\n` +
    `holdfast_memory_used_bytes 2048\nholdfast_keys 3\nholdfast_connections 4\n` +
    `holdfast_log_sync_duration_seconds_count ${commands}\n` +
    `holdfast_log_sync_duration_seconds_sum ${commands / 4}\n`;
  let scrapes = 0;
  kube.refuse = ({ path }) => {
    if (path.endsWith('shop-0001-001-0:9121/proxy/metrics')) {
      kube.metrics.set('shop-0001-001-0', text(1000 * scrapes++));
    }
    return null;
  };
  const { stdout } = await kube.run(top, ['shop'], { output: 'json' });
  const { shards } = JSON.parse(stdout) as { shards: { commandsPerSecond: number }[] };
  expect(shards).toMatchObject([
    {
      shard: '0001',
      primary: 'shop-0001-001',
      keys: 3,
      connections: 4,
      memoryBytes: 2048,
      slowestDisk: { member: 'shop-0001-001', syncMs: 250 },
    },
  ]);
  expect(shards[0].commandsPerSecond).toBeGreaterThan(100);
  expect(shards[0].commandsPerSecond).toBeLessThanOrEqual(1000);
  expect((await kube.run(top, ['shop'])).stdout).toMatch(/^SHARD +PRIMARY +COMMANDS\/S +MEMORY/);
});

const line = (second: number, fields: object): string =>
  JSON.stringify({ level: 30, time: `2026-01-01T00:00:0${second}.000Z`, ...fields });

test('logs are merged by time and formatted, or printed unchanged with -o json', async () => {
  kube.putCluster();
  kube.logs.set(
    'shop-0001-001-0',
    `${line(1, { msg: 'one' })}\n${line(3, { msg: 'three' })}\nat x\n`,
  );
  kube.logs.set(
    'shop-0001-002-0',
    `${line(2, { level: 40, msg: 'two', peer: 'a b', index: 7 })}\n`,
  );
  expect(
    (await kube.run(logs, ['shop'])).stdout,
  ).toBe(`2026-01-01T00:00:01.000Z shop-0001-001 info  one
2026-01-01T00:00:02.000Z shop-0001-002 warn  two peer="a b" index=7
2026-01-01T00:00:03.000Z shop-0001-001 info  three
2026-01-01T00:00:03.000Z shop-0001-001 at x
`);
  const { stdout } = await kube.run(logs, ['shop', 'shop-0001-002'], { output: 'json' });
  expect(stdout).toBe(kube.logs.get('shop-0001-002-0'));
  await expect(kube.run(logs, ['shop', 'x'])).rejects.toThrow('shop has no pod for member x');
});
