/**
 * Runs typical redis-py workloads (clients/programs.py) during a failover: a job queue, a stream with consumer groups,
 * Pub/Sub and a client-side cache.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ClientPod, type RunningProgram } from './client-pod.ts';
import { acl, memoryCluster, Namespace, secret, user } from './cluster.ts';
import { eventually } from './shell.ts';

const PASSWORD = 'app-user-password-0123456789';
/** The number of rounds before the failover, and again after it. In a round, every client makes progress. */
const ROUNDS = 10;

/** The line that the program prints after each round. */
interface Round {
  /** `name:port` of the member that has the keys. */
  readonly primary?: string;
}

/** The program's last line, without its lists of violations. */
interface WorkloadResult {
  /** The number of publisher and subscriber pairs whose connections never broke. They must miss no message. */
  readonly news: { readonly whole: number };
  readonly stream: { readonly takenOver: number };
  readonly cache: {
    /** The longest time for which the cache returned an old value after a write was acknowledged. */
    readonly behindMs: number;
    readonly remembered: number;
  };
}

let namespace: Namespace;
let pod: ClientPod;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-programs');
  await namespace.apply(
    secret('app-user-password', { password: PASSWORD }),
    user('app-user', 'on ~* &* +@all', ['app-user-password']),
    acl('my-app-acl', ['app-user']),
    memoryCluster('shop', { numShards: 3, aclName: 'my-app-acl' }),
  );
  await namespace.ready('shop');
  await namespace.settled('shop');
  pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });
});

afterAll(() => namespace.drop());

/** Waits for `ROUNDS` rounds with a primary other than `lost`, and returns that primary. */
function waitForProgress(program: RunningProgram, lost = ''): Promise<string> {
  return eventually('all clients make progress', 120_000, async () => {
    const primaries = program.lines
      .map((line) => (JSON.parse(line) as Round).primary)
      .filter((primary) => primary !== undefined && primary !== lost);
    return primaries.length >= ROUNDS ? primaries.at(-1) : undefined;
  });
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
  expect((await pod.script(['python3', '-'], program)).trim()).toBe(
    'point:2 point:3 point:1 point:4',
  );
});

test('a queue, Pub/Sub, a stream and a client-side cache keep working through a failover', async () => {
  const settings = { HOST: 'shop', REDIS_USER: 'app-user', PASSWORD };
  const program = pod.start(['python3', 'programs.py'], settings);
  try {
    const lost = await waitForProgress(program);
    const name = `${lost.split('.', 1)[0]}-0`;
    await namespace.kubectl('delete', 'pod', name, '--grace-period=0', '--force', '--wait=false');
    await waitForProgress(program, lost);
  } finally {
    await program.stop();
    console.log(`e2e: programs: ${program.lines.at(-1)?.slice(0, 5000)}`);
  }
  const result = JSON.parse(program.lines.at(-1) ?? '') as WorkloadResult;
  expect(result).toMatchObject({
    queue: { lost: [], twice: [] },
    news: { missed: [], disordered: [] },
    stream: { undone: [], pending: [], again: [] },
  });
  expect(result.cache.behindMs).toBeLessThan(100);
  // Check that the run exercised each behavior.
  expect(result.news.whole).toBeGreaterThan(0);
  expect(result.stream.takenOver).toBeGreaterThan(0);
  expect(result.cache.remembered).toBeGreaterThan(ROUNDS);
});
