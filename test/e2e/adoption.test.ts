/**
 * Deletes a cluster and recreates it under the same name. With `storage.adoptClusterId`, the new cluster has the old
 * data, the old client CA and the current users. Adoption also works if a volume was lost in between, and it can be
 * repeated.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { MemoryCluster } from '#api/kinds.ts';
import { eventually } from '#base/testing/eventually.ts';
import { ClientPod } from './client-pod.ts';
import { acl, memoryCluster, Namespace, secret, user } from './cluster.ts';

const KEYS = 500;
const CLAIMS = 'persistentvolumeclaims';
const OF_SHOP = 'holdfast.dev/cluster=shop';

let namespace: Namespace;
let pod: ClientPod;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-adoption');
  await namespace.apply(
    secret('old', { password: 'old-password-0123456789' }),
    secret('new', { password: 'new-password-0123456789' }),
    user('app', 'on ~* +@all', ['old']),
    acl('staff', ['app']),
    shop({}),
  );
  await namespace.ready('shop');
  await namespace.settled('shop');
  // Copy the CA, as a client outside Kubernetes would.
  const ca = await namespace.get<{ data: Record<string, string> }>('configmap', 'shop-ca');
  const copy = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'copied-ca' } };
  await namespace.apply({ ...copy, data: ca.data });
  pod = await ClientPod.start(namespace, { caConfigMap: 'copied-ca' });
});

afterAll(async () => {
  await namespace.drop();
});

function shop(storage: object): object {
  return memoryCluster('shop', { numShards: 2, aclName: 'staff', storage });
}

/** Runs the Python code `body` with a connected `client`. Returns its output, including any error. */
async function python(password: 'old' | 'new', body: string): Promise<string> {
  const text = `
import redis
try:
    client = redis.RedisCluster(host="shop", port=6379, ssl=True, ssl_ca_certs="/ca/ca.crt", username="app",
                                password="${password}-password-0123456789", decode_responses=True)
    ${body}
except Exception as error:
    print(f"{type(error).__name__}: {error}")
`;
  return (await pod.script(['python3', '-'], text)).trim();
}

const COUNT = `print(sum(client.get(f"k{i}") == f"v{i}" for i in range(${KEYS})))`;

/** Reads all keys until the output matches. It retries because DNS may briefly return addresses of deleted pods. */
async function expectAnswer(password: 'old' | 'new', answer: RegExp): Promise<void> {
  await eventually(`the ${password} password gives ${answer}`, 60_000, async () => {
    const output = await python(password, COUNT);
    if (answer.test(output)) return true;
    throw new Error(output);
  });
}

async function remove(): Promise<string> {
  const { status } = await namespace.cluster('shop');
  await namespace.kubectl('delete', 'memorycluster', 'shop', '--wait');
  await eventually('the pods of shop are gone', 120_000, async () => {
    const left = await namespace.list('pods', OF_SHOP);
    if (left.length === 0) return true;
    throw new Error(left.map(({ metadata }) => metadata.name).join(', '));
  });
  return status.clusterId ?? '';
}

test('a recreated cluster stalls without adoptClusterId; with it, the data and CA are kept despite a lost volume', async () => {
  expect(await python('old', `[client.set(f"k{i}", f"v{i}") for i in range(${KEYS})]`)).toBe('');
  const id = await remove();
  await namespace.kubectl('delete', 'pvc', 'shop-0001-002-1', '--wait');
  // Change the password while the cluster does not exist.
  await namespace.apply(user('app', 'on ~* +@all', ['new']));
  await namespace.apply(shop({}));
  const stalled = { type: 'Stalled', status: 'True', reason: 'ForeignVolume' };
  await namespace.waitFor('memorycluster', 'shop', stalled);
  const { status } = await namespace.cluster('shop');
  const message = status.conditions.find(({ type }) => type === 'Stalled')?.message;
  expect(message).toContain(`set storage.adoptClusterId to ${id}`);
  await namespace.apply(shop({ adoptClusterId: id }));
  const readyMs = await namespace.ready('shop');
  console.log(`e2e: an adopted cluster is ready after ${readyMs} ms`);
  await namespace.settled('shop');
  await expectAnswer('new', new RegExp(`^${KEYS}$`));
  await expectAnswer('old', /WRONGPASS|invalid/i);
});

test('a cluster with a replaced member can be adopted again, with adoptClusterId set at creation', async () => {
  const id = await remove();
  expect(await namespace.list(CLAIMS, OF_SHOP)).toHaveLength(6);
  await namespace.apply(shop({ adoptClusterId: id }));
  await namespace.ready('shop');
  await namespace.settled('shop');
  expect((await namespace.cluster('shop')).status.clusterId).toBe(id);
  await expectAnswer('new', new RegExp(`^${KEYS}$`));
});

/** Waits until the status records the request `apply-now`, and returns its result. */
function applyNowResult(): Promise<string> {
  return eventually('apply-now has ended', 120_000, async () => {
    const { status } = await namespace.get<MemoryCluster>('memorycluster', 'shop');
    return status?.commands.find(({ name }) => name === 'apply-now')?.result;
  });
}

test('a deleted peer CA is recreated without a report of foreign volumes or of a lost majority', async () => {
  await namespace.kubectl('delete', 'events', '--all');
  await namespace.kubectl('delete', 'secret', 'shop-peer-ca');
  await eventually('the CA exists', 60_000, () => namespace.get('secret', 'shop-peer-ca'));
  // The result shows that the status was written after the CA was recreated.
  await namespace.kubectl('annotate', 'memorycluster', 'shop', 'holdfast.dev/apply-now=@1');
  expect(await applyNowResult()).toBe('NothingToApply');
  await namespace.settled('shop');
  expect((await namespace.warnings()).join('\n')).not.toMatch(
    /ForeignVolume|IdentityConflict|MajorityLost/,
  );
  await expectAnswer('new', new RegExp(`^${KEYS}$`));
});

test('a MemoryCluster that is restored without its status does not repeat its commands', async () => {
  const { metadata, status } = await namespace.cluster('shop');
  await namespace.kubectl('delete', 'memorycluster', 'shop', '--cascade=orphan', '--wait');
  const annotations = {
    'holdfast.dev/apply-now': metadata.annotations?.['holdfast.dev/apply-now'],
  };
  await namespace.apply({
    ...shop({ adoptClusterId: status.clusterId }),
    metadata: { name: 'shop', annotations },
  });
  expect(await applyNowResult()).toMatch(/^Refused: the annotation is older than the status/);
  await namespace.settled('shop');
  await expectAnswer('new', new RegExp(`^${KEYS}$`));
});
