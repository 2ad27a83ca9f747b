/** Runs endless scripts on real members in standalone mode and checks that none causes a failover. */
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { PAUSABLE_SCRIPTS, UNPAUSABLE_SCRIPTS } from '#node/session/testing/endless-scripts.ts';
import { clusterForTests } from './cluster.ts';

const cluster = clusterForTests(
  `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: scripts}
spec: {clusterMode: false, numReplicasPerShard: 1, aclName: open-access, tlsEnabled: false}
`,
  { maxStallMs: 2000, enableTestCommands: 'yes' },
);

async function connect(role: 'primary' | 'replica'): Promise<Redis> {
  const primary = await cluster.primaryOf('0001');
  const member = cluster
    .members()
    .find(({ name, kind }) => kind === 'data' && (name === primary) === (role === 'primary'));
  const client = new Redis({
    host: '127.0.0.1',
    port: member?.ports.client ?? 0,
    retryStrategy: null,
  });
  onTestFinished(() => client.disconnect());
  await client.ping();
  return client;
}

async function terms(): Promise<number[]> {
  const statuses = await Promise.all(cluster.members().map(({ name }) => cluster.statusOf(name)));
  return statuses.map(({ term }) => term);
}

const errorOf = (reply: Promise<unknown>): Promise<string> => reply.then(String, String);

test('scripts that cannot be paused are aborted one by one, without a failover, although together they exceed max-stall-ms', async () => {
  const before = await terms();
  const [one, other] = [await connect('primary'), await connect('primary')];
  const replies = [one, one, one, other].map((client) =>
    errorOf(client.eval(`redis.call('SET', 'k', 1) ${UNPAUSABLE_SCRIPTS['a pattern']}`, 0)),
  );
  for (const reply of replies) expect(await reply).toContain('Script ended and rolled back');
  expect(await one.get('k')).toBeNull();
  expect(await terms()).toEqual(before);
});

test('slow commands of many clients cause no failover, although together they exceed max-stall-ms', async () => {
  const before = await terms();
  const clients = await Promise.all(Array.from({ length: 20 }, () => connect('primary')));
  const replies = clients.map((client) => client.multi().get('none').debug('SLEEP', 0.2).exec());
  for (const reply of replies) expect((await reply)?.at(-1)).toEqual([null, 'OK']);
  expect(await terms()).toEqual(before);
});

test('a script in a coroutine causes BUSY errors, and SCRIPT KILL rolls back even a change that has no undo record', async () => {
  const before = await terms();
  const [client, other] = [await connect('primary'), await connect('primary')];
  await other.config('SET', 'busy-reply-threshold', 100);
  const value = 'x'.repeat(5000);
  await client.hset('h', 'f', value);
  const script = `redis.call('HSET', 'h', 'f', 1) ${PAUSABLE_SCRIPTS['coroutine.wrap']}`;
  const reply = errorOf(client.eval(script, 0));
  await expect.poll(() => errorOf(other.get('k')), { timeout: 10_000 }).toContain('BUSY');
  expect(await other.script('KILL')).toBe('OK');
  expect(await reply).toContain('Script killed');
  expect(await other.hget('h', 'f')).toBe(value);
  expect(await terms()).toEqual(before);
});

test('a replica runs DEBUG DIGEST, MEMORY STATS and SCRIPT KILL for its own script without forwarding', async () => {
  const [primary, reader, admin] = [
    await connect('primary'),
    await connect('replica'),
    await connect('replica'),
  ];
  await primary.set('compared', 1);
  const digest = await primary.call('DEBUG', 'DIGEST');
  await expect.poll(() => admin.call('DEBUG', 'DIGEST')).toBe(digest);
  await admin.call('MEMORY', 'STATS');
  await admin.config('SET', 'busy-reply-threshold', 100);
  await reader.readonly();
  const reply = errorOf(reader.call('EVAL_RO', 'while true do end', 0));
  await expect.poll(() => errorOf(admin.ping()), { timeout: 10_000 }).toContain('BUSY');
  expect(await admin.script('KILL')).toBe('OK');
  expect(await reply).toContain('Script killed');
  // A connection that had been forwarded would now report the primary's role.
  expect((await admin.role())[0]).toBe('slave');
});
