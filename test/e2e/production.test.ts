/** Follows the production page: creates its cluster, deletes the namespace, and restores the data from the bucket. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KEYS as CREDENTIALS } from '#backup/store/testing/s3-server.ts';
import { blockOf, withReal } from '../docs/excerpts.ts';
import { NO_BUCKET, startBucket } from './bucket.ts';
import { ClientPod } from './client-pod.ts';
import { Namespace, unprotect } from './cluster.ts';
import { PROJECT_FOLDER } from './images.ts';
import { Terminal } from './pasted.ts';

const NAMESPACE = 'e2e-production';
const KEYS = 5000;

let namespace: Namespace;
/** The namespace of the S3 server. */
let storage: Namespace;
let terminal: Terminal;
let password: string;

function createSecrets(): Promise<string> {
  const exports = `export AWS_ACCESS_KEY_ID=${CREDENTIALS.id} AWS_SECRET_ACCESS_KEY=${CREDENTIALS.secret}`;
  return terminal.paste(`${exports}\n${blockOf('docs/how-to/production.md', 'create secret')}`);
}

/** Runs Python statements for each key number `i`, as the application's user. */
async function forEachKey(statements: string): Promise<void> {
  const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });
  const program = `
import redis
client = redis.RedisCluster("shop", ssl=True, ssl_ca_certs="/ca/ca.crt", username="shop-app", password="${password}", decode_responses=True)
for i in range(${KEYS}): key = f"cart:{i}"; ${statements}
print(client.dbsize(target_nodes=client.PRIMARIES))`;
  expect(Number(await pod.script(['python3', '-'], program))).toBe(KEYS);
}

describe.skipIf(NO_BUCKET !== null)('with the S3 server versitygw on PATH', () => {
  beforeAll(async () => {
    [namespace, storage] = await Promise.all(
      [NAMESPACE, `${NAMESPACE}-s3`].map((name) => Namespace.create(name)),
    );
    terminal = await Terminal.open(namespace);
    await terminal.installPlugin();
    const example = readFileSync(join(PROJECT_FOLDER, 'examples/production.yaml'), 'utf8');
    const bucket = '{bucket: my-backups, region: eu-central-1, secretName: bucket-keys}';
    const manifest = withReal(example, { [bucket]: JSON.stringify(await startBucket(storage)) });
    writeFileSync(join(terminal.folder, 'production.yaml'), manifest);
  });

  afterAll(async () => {
    await Promise.all([namespace.drop(), storage.drop(), terminal.close()]);
  });

  test('the cluster lacks only the alerts, which need the Prometheus Operator', async () => {
    await createSecrets();
    const path = '--output=jsonpath={.data.password}';
    password = atob(await namespace.kubectl('get', 'secret', 'shop-app-password', path));
    await terminal.paste(blockOf('docs/how-to/production.md', 'condition=ArchiveHealthy'));
    await namespace.settled('shop');
    const output = await terminal.paste(blockOf('docs/how-to/production.md', 'holdfast status'));
    expect(output).toMatch(/^missing for production:\n {2}alerts .*\n(?! )/m);
    await expect(namespace.kubectl('delete', 'namespace', NAMESPACE)).rejects.toThrow(
      'deletionProtection',
    );
  });

  test('all keys return after the namespace is deleted', async () => {
    await forEachKey('client.hsetex(key, "item", i, ex=86400)');
    const writtenMs = Date.now();
    const archivedMs = async () =>
      Date.parse((await namespace.cluster('shop')).status.pointInTimeRecovery?.latestTime ?? '');
    await expect.poll(archivedMs, { timeout: 120_000, interval: 1000 }).toBeGreaterThan(writtenMs);
    await unprotect(NAMESPACE);
    namespace = await Namespace.create(NAMESPACE);
    expect(await namespace.list('pvc')).toEqual([]);

    await terminal.paste(blockOf('docs/how-to/production.md', 'sed '));
    await forEachKey(
      'assert client.hget(key, "item") == str(i) and client.httl(key, "item")[0] > 0',
    );
    await namespace.waitFor('memorycluster', 'shop', { type: 'ArchiveHealthy', status: 'True' });
    expect((await namespace.cluster('shop')).spec).not.toHaveProperty('restoreFrom');
  }, 900_000);
});
