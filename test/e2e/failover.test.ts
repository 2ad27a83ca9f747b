/**
 * Injects faults under load while writers record every acknowledged write. Afterward, every acknowledged key must
 * exist, no read may have returned stale data, and no term may have had two primaries. Prints how long writes were
 * unavailable. Applications with queues, streams, Pub/Sub and search use the same cluster.
 */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { driver } from './choose-driver.ts';
import { ClientPod } from './client-pod.ts';
import { acl, memoryCluster, Namespace, secret, user } from './cluster.ts';
import { expectProgramsSurviveFailover } from './cluster-programs.ts';
import type { Node } from './driver.ts';
import type { LedgerResult } from './ledger.ts';
import {
  knownMembers,
  type KnownMember,
  type Load,
  underLoad as runUnderLoad,
  waitForStableAddresses,
  withFastWriters,
} from './load.ts';
import { SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl } from './shell.ts';
import { Terms } from './terms.ts';

const PASSWORD = 'app-user-password-0123456789';

const cluster = driver();
let namespace: Namespace;
let load: Load;
let nodes: readonly Node[];
let terms: Terms;
let acknowledged = 0;

beforeAll(async () => {
  nodes = await cluster.nodes();
  namespace = await Namespace.create('e2e-failover');
  await namespace.apply(
    secret('app-user-password', { password: PASSWORD }),
    user('app-user', 'on ~* &* +@all', ['app-user-password']),
    acl('my-app-acl', ['app-user']),
    memoryCluster('shop', { numShards: 3, aclName: 'my-app-acl' }),
  );
  await namespace.ready('shop');
  await namespace.settled('shop');
  terms = new Terms(namespace);
  const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca', node: nodes[0].name });
  load = { namespace, pod, settings: { HOST: 'shop', REDIS_USER: 'app-user', PASSWORD } };
});

afterEach(async () => {
  await cluster.heal();
  await namespace.settled('shop', 300_000);
});

afterAll(async () => {
  console.log(`e2e: ${terms.primaries.size} terms had a primary`);
  console.log(`e2e: ${acknowledged} writes acknowledged over all faults`);
  await namespace.drop();
});

/** Returns a primary that is not on the clients' node. It asks the members, because the status may lag. */
async function victim(): Promise<{ readonly pod: string; readonly node: string }> {
  for (const { member, role } of await knownMembers(load)) {
    if (role !== 'master') continue;
    const pod = `${member}-0`;
    const { spec } = await namespace.get('pod', pod);
    const node = String(spec?.['nodeName']);
    if (node !== nodes[0].name) return { pod, node };
  }
  // All primaries are on the clients' node, so request a switchover.
  const { status } = await namespace.cluster('shop');
  const [shard] = status.shards;
  const token = String(Date.now());
  await namespace.kubectl(
    'annotate',
    'memorycluster',
    'shop',
    '--overwrite',
    `holdfast.dev/failover=${shard.name}@${token}`,
  );
  return eventually('a primary elsewhere', 60_000, async () => {
    const now = await namespace.cluster('shop');
    const same = now.status.shards.find(({ name }) => name === shard.name);
    return same?.primary === shard.primary ? undefined : victim();
  });
}

async function underLoad(
  what: string,
  fault: () => Promise<void>,
): Promise<readonly LedgerResult[]> {
  const results = await runUnderLoad(withFastWriters(load), what, async () => {
    await terms.read('shop');
    await fault();
  });
  for (const result of results) acknowledged += result.acknowledged;
  return results;
}

function expectNothingLost(results: readonly LedgerResult[]): void {
  for (const { violations, acknowledged } of results) {
    expect(violations.slice(0, 5)).toEqual([]);
    expect(acknowledged).toBeGreaterThan(100);
  }
}

/** Deletes the pod, and checks that a new client reaches the member at its old address as soon as it is ready. */
async function replacePod(name: string): Promise<void> {
  const { metadata, status } = await namespace.get('pod', name);
  await namespace.kubectl('delete', 'pod', name, '--grace-period=0', '--force', '--wait=false');
  const address = await eventually('the pod is ready again', 120_000, async () => {
    const pod = await namespace.get('pod', name);
    const conditions = pod.status?.['conditions'] as { type: string; status: string }[];
    const ready = conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
    return ready && pod.metadata.uid !== metadata.uid ? pod.status?.['podIP'] : undefined;
  });
  expect(address).not.toBe(status?.['podIP']);
  const answers = await load.pod.exec(['node', 'greet.mjs'], load.settings);
  expect(answers).toContain(JSON.stringify({ member: name.replace(/-0$/, ''), answer: 'PONG' }));
}

function addressesOf(members: readonly KnownMember[]): string[] {
  return members.map(({ member, address }) => `${member} ${address}`).toSorted();
}

test('a vector search covers the JSON documents of all shards', async () => {
  const program = `
import redis, struct
from redis.commands.search.field import VectorField
from redis.commands.search.index_definition import IndexDefinition, IndexType
from redis.commands.search.query import Query
client = redis.RedisCluster("shop", ssl=True, ssl_ca_certs="/ca/ca.crt", username="app-user", password="${PASSWORD}", protocol=2)
index = client.ft("points")
field = VectorField("$.v", "HNSW", {"TYPE": "FLOAT32", "DIM": 2, "DISTANCE_METRIC": "L2"}, as_name="v")
index.create_index([field], definition=IndexDefinition(["point:"], index_type=IndexType.JSON))
for x in range(100):
    client.json().set(f"point:{x}", "$", {"v": [x, 0]})
found = index.search(Query("*=>[KNN 4 @v $q AS d]").sort_by("d"), {"q": struct.pack("<2f", 2.2, 0)})
print(*(document.id for document in found.docs))`;
  expect((await load.pod.script(['python3', '-'], program)).trim()).toBe(
    'point:2 point:3 point:1 point:4',
  );
});

test('a queue, Pub/Sub, a stream and a client-side cache keep working through a failover', () =>
  expectProgramsSurviveFailover(load));

test('the primary pod is deleted with grace 0, and its member keeps its address', async () => {
  const before = await waitForStableAddresses(load);
  const { pod } = await victim();
  expectNothingLost(await underLoad('pod deleted', () => replacePod(pod)));
  expect(addressesOf(await knownMembers(load))).toEqual(addressesOf(before));
});

test('the operator is deleted', async () => {
  const restart = async (): Promise<void> => {
    const words = ['delete', 'pods', '--all', '--grace-period=0', '--force', '--wait=false'];
    await kubectl(['-n', SYSTEM_NAMESPACE, ...words]);
  };
  expectNothingLost(await underLoad('operator deleted', restart));
});

test("the primary's node is cut off from the other two", async () => {
  const { node } = await victim();
  const others = nodes.filter(({ name }) => name !== node);
  expectNothingLost(
    await underLoad('node cut off', async () => {
      for (const { name } of others) await cluster.cutLink(node, name);
    }),
  );
});

test("the primary's node is frozen", async () => {
  const { node } = await victim();
  try {
    expectNothingLost(await underLoad('node frozen', () => cluster.freezeNode(node)));
  } finally {
    await cluster.thawNode(node);
  }
});

test("the primary's node loses power", async () => {
  const { node } = await victim();
  try {
    expectNothingLost(await underLoad('power cut', () => cluster.stopNode(node)));
  } finally {
    await cluster.startNode(node);
  }
});

test('no term of a shard had two serving primaries', async () => {
  await terms.read('shop');
  expect(terms.primaries.size).toBeGreaterThanOrEqual(3);
  expect(terms.shared).toEqual([]);
});
