/** Tests the fence on sources whose Sentinels or cluster nodes disagree about the replicas. */
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Fence } from '#replicator/redis/cutover/fence.ts';
import { run, startTestSource } from './following.ts';
import { type SourceNode, startSentinel, type TestSource, untilReply } from './redis-sources.ts';

function fenceAll({ config, primaries }: TestSource): Promise<void> {
  const addresses = primaries.map(({ port }) => `${config.host}:${port}`);
  return new Fence(config, 'shop').set(addresses, `${config.host}:${config.port}`, true);
}

function refusalFor({ port }: SourceNode) {
  return { code: 'FenceIncomplete', message: expect.stringContaining(`:${port} `) };
}

function write(node: SourceNode): Promise<string> {
  return node.client.call('SET', 'bar', '1');
}

async function withTwoSentinels() {
  const source = await startTestSource({ mode: 'sentinel', hasReplicas: true });
  const contact = source.sentinel as SourceNode;
  const peer = await startSentinel({}, dirname(source.config.spool.dir), source.primaries[0]);
  onTestFinished(() => peer.stop());
  await untilReply(peer, 'SENTINEL REPLICAS shop', /slave/);
  await untilReply(contact, 'SENTINEL SENTINELS shop', /runid/);
  return { source, contact, peer };
}

test('a stopped replica prevents the fence until every Sentinel has forgotten it', async () => {
  const { source, contact, peer } = await withTwoSentinels();
  const [[primary], [down]] = [source.primaries, source.replicas];
  await down.stop();
  await untilReply(primary, 'INFO', /connected_slaves:0/);
  await run(contact, 'SENTINEL RESET shop');
  await expect(fenceAll(source)).rejects.toMatchObject(refusalFor(down));
  expect(await write(primary)).toMatch(/^\+OK/);
  await run(peer, 'SENTINEL RESET shop');
  await fenceAll(source);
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
  await expect(fenceAll(source)).rejects.toMatchObject(refusalFor(down));
  for (const node of others) await run(node, `CLUSTER FORGET ${id}`);
  await fenceAll(source);
  expect(await write(contact)).toMatch(/^-NOREPLICAS/);
});

test('a stopped Sentinel does not prevent the fence', async () => {
  const { source, peer } = await withTwoSentinels();
  await peer.stop();
  await fenceAll(source);
  expect(await write(source.primaries[0])).toMatch(/^-NOREPLICAS/);
});

test('another source that a former peer monitors under the same name stays writable', async () => {
  const { source, peer } = await withTwoSentinels();
  const [other] = (await startTestSource({})).primaries;
  // Sentinels also announce their primary directly to each other, which would join the two sources.
  await run(peer, 'ACL SETUSER default -publish');
  await run(peer, 'SENTINEL REMOVE shop', `SENTINEL MONITOR shop 127.0.0.1 ${other.port} 1`);
  await untilReply(peer, 'SENTINEL MASTER shop', /runid\r\n\$40/);
  await fenceAll(source);
  expect(await write(source.primaries[0])).toMatch(/^-NOREPLICAS/);
  expect(await write(other)).toMatch(/^\+OK/);
});
