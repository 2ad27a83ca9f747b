/** Tests the fence on sources whose Sentinels or cluster nodes disagree about the replicas. */
import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Fence } from '#replicator/redis/cutover/fence.ts';
import { discover } from '#replicator/redis/discovery.ts';
import { run, startTestSource } from './following.ts';
import { type SourceNode, startSentinel, type TestSource, untilReply } from './redis-sources.ts';

/** Returns the report of the fence. */
async function setFence({ config, primaries }: TestSource) {
  const addresses = primaries.map(({ port }) => `${config.host}:${port}`);
  const fence = new Fence(config, 'shop');
  await fence.set(addresses, `${config.host}:${config.port}`);
  return fence.undo;
}

function refusalFor({ port }: SourceNode) {
  return { code: 'FenceIncomplete', message: expect.stringContaining(`:${port} `) };
}

function write(node: SourceNode): Promise<string> {
  return node.client.call('SET', 'bar', '1');
}

async function withTwoSentinels({ hasReplicas = true } = {}) {
  const source = await startTestSource({ mode: 'sentinel', hasReplicas });
  const contact = source.sentinel as SourceNode;
  const peer = await startSentinel({}, dirname(source.config.spool.dir), source.primaries[0]);
  onTestFinished(() => peer.stop());
  if (hasReplicas) await untilReply(peer, 'SENTINEL REPLICAS shop', /slave/);
  await untilReply(contact, 'SENTINEL SENTINELS shop', /runid/);
  return { source, contact, peer };
}

test('a stopped replica prevents the fence until every Sentinel has forgotten it', async () => {
  const { source, contact, peer } = await withTwoSentinels();
  const [[primary], [down]] = [source.primaries, source.replicas];
  await down.stop();
  await untilReply(primary, 'INFO', /connected_slaves:0/);
  await run(contact, 'SENTINEL RESET shop');
  await expect(setFence(source)).rejects.toMatchObject(refusalFor(down));
  expect(await write(primary)).toMatch(/^\+OK/);
  await run(peer, 'SENTINEL RESET shop');
  await setFence(source);
  expect(await write(primary)).toMatch(/^-NOREPLICAS/);
});

test('a stopped replica prevents the fence until every cluster node has forgotten it', async () => {
  const source = await startTestSource({ mode: 'cluster', hasReplicas: true });
  const [[contact, ...primaries], [down, ...replicas]] = [source.primaries, source.replicas];
  const [, id] = (await down.client.call('CLUSTER', 'MYID')).split('\r\n');
  const others = [...primaries, ...replicas];
  for (const node of [contact, ...others]) await untilReply(node, 'CLUSTER NODES', new RegExp(id));
  await down.stop();
  await untilReply(contact, 'INFO', /connected_slaves:0/);
  await run(contact, `CLUSTER FORGET ${id}`);
  await expect(setFence(source)).rejects.toMatchObject(refusalFor(down));
  for (const node of others) await run(node, `CLUSTER FORGET ${id}`);
  await setFence(source);
  expect(await write(contact)).toMatch(/^-NOREPLICAS/);
});

test('a cluster node that forbids the query does not count as a standalone server', async () => {
  const source = await startTestSource({ mode: 'cluster' });
  const [contact] = source.primaries;
  await run(contact, 'ACL SETUSER default -cluster|nodes');
  await expect(setFence(source)).rejects.toMatchObject(refusalFor(contact));
  expect(await write(contact)).toMatch(/^\+OK/);
});

test.each([
  { fault: 'is stopped', apply: (peer: SourceNode) => peer.stop() },
  {
    fault: 'forbids the query',
    apply: (peer: SourceNode) => run(peer, 'ACL SETUSER default -sentinel'),
  },
])('if a Sentinel $fault, the fence is refused', async ({ apply }) => {
  const { source, peer } = await withTwoSentinels();
  await apply(peer);
  await expect(setFence(source)).rejects.toMatchObject(refusalFor(peer));
  expect(await write(source.primaries[0])).toMatch(/^\+OK/);
});

test('Sentinels may use different addresses for the primary', async () => {
  const { source, peer } = await withTwoSentinels({ hasReplicas: false });
  const [primary] = source.primaries;
  await run(
    peer,
    'SENTINEL CONFIG SET resolve-hostnames yes',
    'SENTINEL CONFIG SET announce-hostnames yes',
  );
  // Unlike localhost, this name never resolves to an IPv6 address.
  await run(peer, 'SENTINEL REMOVE shop', `SENTINEL MONITOR shop 127.1 ${primary.port} 1`);
  await untilReply(peer, 'SENTINEL MASTER shop', /127\.1\r.*runid\r\n\$40/s);
  expect(await setFence(source)).toMatch(/ on 127\.0\.0\.1:\d+$/);
  expect(await write(primary)).toMatch(/^-NOREPLICAS/);
});

test('the Sentinel permissions in the manual suffice', async () => {
  const { source, contact, peer } = await withTwoSentinels();
  const page = await readFile('docs/reference/migration.md', 'utf8');
  const permissions = /On each Sentinel, the user needs `(.*?)`/.exec(page)?.[1];
  for (const node of [contact, peer])
    await run(node, `ACL SETUSER default -sentinel ${permissions}`);
  expect((await discover(source.config)).contacts).toHaveLength(2);
  await setFence(source);
  expect(await write(source.primaries[0])).toMatch(/^-NOREPLICAS/);
});

test('another source that a former peer monitors under the same name stays writable', async () => {
  const { source, peer } = await withTwoSentinels();
  const [other] = (await startTestSource({})).primaries;
  // Sentinels also announce their primary directly to each other, which would join the two sources.
  await run(peer, 'ACL SETUSER default -publish');
  await run(peer, 'SENTINEL REMOVE shop', `SENTINEL MONITOR shop 127.0.0.1 ${other.port} 1`);
  await untilReply(peer, 'SENTINEL MASTER shop', /runid\r\n\$40/);
  await expect(setFence(source)).rejects.toMatchObject(refusalFor(peer));
  expect(await write(other)).toMatch(/^\+OK/);
});
