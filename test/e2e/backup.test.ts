/**
 * Backs up a cluster to a bucket under load and to a volume while idle, then deletes it. Clusters with other shard
 * counts are restored from the Snapshot and, after the namespace is deleted, from the bucket alone. A backup does not
 * include users.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Snapshot } from '#api/kinds.ts';
import { eventually } from '#base/testing/eventually.ts';
import { bucketKeys, NO_BUCKET, startBucket } from './bucket.ts';
import { ClientPod } from './client-pod.ts';
import { acl, API, memoryCluster, Namespace, secret, user } from './cluster.ts';
import { PROJECT_FOLDER } from './images.ts';
import { underLoad } from './load.ts';
import { kubectl, run } from './shell.ts';
import { IS_FULL } from './size.ts';

const KEYS = 500;
const SHARDS = IS_FULL ? 3 : 2;
/** The shard counts of the clusters that are restored from the bucket. */
const RESTORED_SHARDS = IS_FULL ? [2, 5] : [1];
const PASSWORD = 'backup-test-password-0123456789';
const BACKUPS = { volumeClaim: { name: 'backups', path: 'e2e' } };

let namespace: Namespace;
let pod: ClientPod;
/** The namespace of the S3 server and of the clusters that are restored from it. */
let elsewhere: Namespace;
/** The location of the backup under load: the bucket if an S3 server is available, otherwise the volume. */
let location: object = BACKUPS;
/**
 * State shared between tests: the digest of the keys written before the load, one key's expiry time, and details of
 * their backup.
 */
let filled: string;
let expiresAtMs: number;
let backedUpMs: number;
let backedUpKeys: number;
let manifest: string | undefined;
let rdb: string | undefined;

/** Returns the manifests of an ACL named `app` that contains only this user. */
function onlyUser(name: string): readonly object[] {
  const password = secret('password', { password: PASSWORD });
  return [password, user(name, 'on ~* &* +@all', ['password']), acl('app', [name])];
}

beforeAll(async () => {
  namespace = await Namespace.create('e2e-backup');
  elsewhere = await Namespace.create('e2e-backup-elsewhere');
  await elsewhere.apply(bucketKeys(), ...onlyUser('heir'));
  await namespace.apply(
    bucketKeys(),
    {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'backups' },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    },
    ...onlyUser('founder'),
    memoryCluster('shop', { numShards: SHARDS, aclName: 'app', backups: BACKUPS }),
  );
  if (NO_BUCKET === null) location = { s3: await startBucket(elsewhere) };
  await namespace.ready('shop');
  await namespace.settled('shop');
  const environment = { REDIS_USER: 'founder', PASSWORD };
  pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca', environment });
});

afterAll(async () => {
  await namespace.drop();
  await elsewhere.drop();
});

/** Runs the Python code `body` with a connected `client`, and returns its output. */
async function python(cluster: string, body: string, from = pod): Promise<string> {
  const text = `
import hashlib, os, redis
client = redis.RedisCluster(host="${cluster}", port=6379, ssl=True, ssl_cert_reqs="none",
                            username=os.environ["REDIS_USER"], password=os.environ["PASSWORD"])
${body}
`;
  return (await from.script(['python3', '-'], text)).trim();
}

const FILL = `
for i in range(${KEYS}):
    client.set(f"string:{i}", f"value {i}")
    if i % 10 == 0:
        client.hset(f"hash:{i}", mapping={"a": i, "b": "x" * (i % 500)})
        client.rpush(f"list:{i}", *range(1 + i % 300))
        client.zadd(f"sorted:{i}", {f"member {n}": n for n in range(1 + i % 200)})
        client.set(f"expires:{i}", i, ex=100000)
`;

/** Returns Python code that prints a digest of all keys, or only of the keys that `FILL` writes. */
const digestOf = (all: boolean): string => `
def value(key):
    # The fields of a large hash come in any order.
    is_hash = key.startswith(b"hash:")
    return repr(sorted(client.hgetall(key).items())).encode() if is_hash else client.dump(key)
entries = sorted((key, value(key)) for key in client.scan_iter(count=1000)
                 if ${all ? 'True' : 'key.startswith((b"string:", b"hash:", b"list:", b"sorted:", b"expires:"))'})
whole = hashlib.sha256()
for key, value in entries:
    whole.update(key + b"\\0" + value)
print(len(entries), whole.hexdigest())
`;

const EXPIRY = 'print(client.pexpiretime("expires:0"))';

/** Python code that prints the users that at least one primary authenticates. */
const ADMITTED = `
def admits(node, name):
    try:
        return redis.Redis(node.host, node.port, ssl=True, ssl_cert_reqs="none", retry=None,
                           username=name, password=os.environ["PASSWORD"]).ping()
    except redis.AuthenticationError:
        return False
print(*(name for name in ("default", "founder", "heir") if any(admits(node, name) for node in client.get_primaries())))
`;

function holdfast(...words: string[]): Promise<string> {
  return run(join(PROJECT_FOLDER, 'bin/holdfast'), [...words, '-n', namespace.name]);
}

async function backUp(name: string, backups: object): Promise<NonNullable<Snapshot['status']>> {
  const spec = { clusterName: 'shop', backups, verify: true, rdb: true };
  await namespace.apply({ apiVersion: API, kind: 'Snapshot', metadata: { name }, spec });
  const tookMs = await namespace.waitFor('snapshot', name, { type: 'Ready', status: 'True' });
  console.log(`e2e: the backup ${name} is complete after ${tookMs} ms`);
  const { status } = await namespace.get<Snapshot>('snapshot', name);
  if (status === undefined) throw new Error('a Snapshot without status');
  return status;
}

test('a backup under load does not disturb clients and contains all previously acknowledged writes', async () => {
  await python('shop', FILL);
  filled = await python('shop', digestOf(false));
  expiresAtMs = Number(await python('shop', EXPIRY));
  const load = { namespace, pod, settings: { HOST: 'shop' } };
  const results = await underLoad(load, 'a backup', async () => {
    const { keys = 0, shards, ...status } = await backUp('under-load', location);
    expect(keys).toBeGreaterThanOrEqual(KEYS * 1.4);
    expect(shards).toHaveLength(SHARDS);
    backedUpKeys = keys;
    ({ manifest } = status);
    backedUpMs = Date.now();
  });
  for (const { violations } of results) expect(violations.slice(0, 5)).toEqual([]);
});

test('the backup is verified and exported, and its Jobs are deleted', async () => {
  await namespace.waitFor('snapshot', 'under-load', { type: 'Verified', status: 'True' });
  rdb = await eventually('the RDB file is exported', 120_000, async () => {
    return (await namespace.get<Snapshot>('snapshot', 'under-load')).status?.rdb;
  });
  await eventually('the backup Jobs are deleted', 30_000, async () => {
    const left = await namespace.list('jobs');
    if (left.length === 0) return true;
    throw new Error(left.map(({ metadata }) => metadata.name).join(', '));
  });
});

test('a Snapshot is restored into a different shard count after the source cluster is deleted', async () => {
  const digest = await python('shop', digestOf(true));
  const made = await holdfast('backup', 'shop', '--name', 'at-rest');
  expect(made).toContain('in volume claim backups, folder e2e: shop/');
  // The API server must accept the spec that the restored cluster inherits from the source.
  const input = await holdfast('restore', 'at-rest', 'twin', '--dry-run');
  expect(input).toContain('aclName: app');
  await kubectl(['create', '--dry-run=server', '-f', '-'], { input });
  await namespace.kubectl('delete', 'memorycluster', 'shop', '--wait');
  const shape = ['--shards', String(SHARDS + 1), '--replicas', '0', '--acl', 'app'];
  const startedMs = Date.now();
  expect(await holdfast('restore', 'at-rest', 'by-snapshot', ...shape)).toContain(
    'restored and available at',
  );
  const tookMs = Date.now() - startedMs;
  console.log(`e2e: by-snapshot serves its backup after ${tookMs} ms`);
  expect(await answer('by-snapshot', digestOf(true), pod)).toBe(digest);
  await namespace.kubectl('delete', 'memorycluster', 'by-snapshot', '--wait');
});

test('restoring a missing backup reports RestoreFailed and forms no shard', async () => {
  const restoreFrom = { backups: BACKUPS, manifest: 'shop/id/lost.json' };
  await namespace.apply(memoryCluster('lost', { numReplicasPerShard: 0, restoreFrom }));
  const stalled = { type: 'Stalled', status: 'True', reason: 'RestoreFailed' };
  await namespace.waitFor('memorycluster', 'lost', stalled, 300_000);
  expect((await namespace.cluster('lost')).status.ready).toBe('0/1');
});

test('an RDB file that cannot be restored is reported before any member is created', async () => {
  const restoreFrom = { backups: BACKUPS, manifest: 'lost.rdb' };
  await namespace.apply(memoryCluster('lost-file', { numReplicasPerShard: 0, restoreFrom }));
  const stalled = { type: 'Stalled', status: 'True', reason: 'RestoreFailed' };
  await namespace.waitFor('memorycluster', 'lost-file', stalled, 120_000);
  const objects = [...(await namespace.list('statefulsets')), ...(await namespace.list('pvc'))];
  expect(objects.filter(({ metadata }) => metadata.name.includes('lost-file'))).toEqual([]);
});

test('after the namespace is deleted, a cluster in another namespace restores from the bucket with its own users', async ({
  skip,
}) => {
  skip(NO_BUCKET !== null, NO_BUCKET ?? '');
  await kubectl(['delete', 'namespace', namespace.name, '--wait']);
  const restoredMs = Date.now();
  const restoreFrom = { backups: location, manifest, expiry: 'shift' };
  const environment = { REDIS_USER: 'heir', PASSWORD };
  const client = await ClientPod.start(elsewhere, { caConfigMap: '', environment });
  const digests = new Set<string>();
  for (const numShards of RESTORED_SHARDS) {
    const name = `by-place-${numShards}`;
    await elsewhere.apply(memoryCluster(name, { numShards, aclName: 'app', restoreFrom }));
    const tookMs = await elsewhere.ready(name, 300_000);
    expect(await answer(name, digestOf(false), client)).toBe(filled);
    const digest = await answer(name, digestOf(true), client);
    console.log(`e2e: ${name} serves its backup after ${tookMs} ms: ${digest}`);
    digests.add(digest);
    // The key keeps the TTL that it had at the backup, which was taken before `backedUpMs`.
    const laterMs = Number(await python(name, EXPIRY, client)) - expiresAtMs;
    expect(laterMs).toBeGreaterThan(restoredMs - backedUpMs);
    expect(await answer(name, ADMITTED, client)).toBe('heir');
    await elsewhere.kubectl('delete', 'memorycluster', name, '--wait=false');
  }
  const fromFile = { backups: location, manifest: rdb };
  await elsewhere.apply(
    memoryCluster('by-file', { numReplicasPerShard: 0, aclName: 'app', restoreFrom: fromFile }),
  );
  await elsewhere.ready('by-file', 300_000);
  expect(await answer('by-file', digestOf(false), client)).toBe(filled);
  // Including the keys that the load wrote, every shard count gives the same digest and the key count in the Snapshot's
  // status.
  expect([...digests]).toEqual([expect.stringMatching(`^${backedUpKeys} `)]);
});

/** Like {@link python}, but retries until DNS resolves the new cluster's name. */
function answer(cluster: string, body: string, from: ClientPod): Promise<string> {
  return eventually(`${cluster} answers`, 60_000, () => python(cluster, body, from));
}
