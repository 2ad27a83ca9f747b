/**
 * Checks that an idle operator writes no objects, and that restarting or upgrading the operator restarts no members.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { farWindow } from './far-window.ts';
import { SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl, sleep } from './shell.ts';

/** Set IDLE_MINUTES=10 for the full-length test. */
const IDLE_MS = Number(process.env['IDLE_MINUTES'] ?? 1) * 60_000;
const KINDS =
  'memoryclusters,users.holdfast.dev,acls,statefulsets,pods,persistentvolumeclaims,services,' +
  'serviceaccounts,configmaps,secrets,poddisruptionbudgets,networkpolicies,endpointslices,events';

let namespace: Namespace;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-idle');
  const common = { numShards: 1, maintenanceWindow: farWindow() };
  await namespace.apply(
    memoryCluster('one', common),
    memoryCluster('two', { ...common, numReplicasPerShard: 2 }),
    memoryCluster('three', { ...common, numReplicasPerShard: 0, tlsEnabled: false }),
  );
  for (const name of ['one', 'two', 'three']) {
    await namespace.ready(name);
    await namespace.settled(name);
  }
});

afterAll(async () => {
  await namespace.drop();
});

/** Returns the resourceVersion of each object, by kind and name. */
async function versions(): Promise<Readonly<Record<string, string>>> {
  const objects = await namespace.list(KINDS);
  return Object.fromEntries(
    objects.map(({ kind, metadata }) => [`${kind}/${metadata.name}`, metadata.resourceVersion]),
  );
}

async function podUids(): Promise<Readonly<Record<string, string>>> {
  const pods = await namespace.list('pods');
  return Object.fromEntries(pods.map(({ metadata }) => [metadata.name, metadata.uid]));
}

function system(...words: string[]): Promise<string> {
  return kubectl(['-n', SYSTEM_NAMESPACE, ...words]);
}

async function deploymentReady(): Promise<void> {
  const words = [
    'rollout',
    'status',
    'deployment',
    '-l',
    'app.kubernetes.io/name=holdfast-operator',
  ];
  await system(...words, '--timeout=180s');
}

/** Waits until an existing pod holds the operator's Lease. */
async function someoneLeads(): Promise<void> {
  await eventually('a replica of the operator leads', 90_000, async () => {
    const path = 'jsonpath={.items[*].spec.holderIdentity}';
    const holders = await system('get', 'leases', '-o', path);
    const pods = await system('get', 'pods', '-o', 'name');
    const leads = holders.split(' ').some((name) => name !== '' && pods.includes(`pod/${name}`));
    return leads ? true : undefined;
  });
}

test('an idle operator writes nothing except Leases', async () => {
  // Follow-up changes (Events, endpoints) have finished when two consecutive polls match.
  await eventually('the namespace stops changing', 120_000, async () => {
    const before = await versions();
    await sleep(5000);
    const after = await versions();
    return JSON.stringify(before) === JSON.stringify(after) ? true : undefined;
  });
  const before = await versions();
  await sleep(IDLE_MS);
  expect(await versions()).toEqual(before);
});

test('an operator restart restarts no data pod', async () => {
  const before = await podUids();
  const all = ['delete', 'pods', '-l', 'app.kubernetes.io/name=holdfast-operator', '--wait=false'];
  await system(...all);
  await deploymentReady();
  await someoneLeads();
  await sleep(10_000);
  expect(await podUids()).toEqual(before);
});

test('a new operator with another image for new clusters restarts no data pod', async () => {
  const before = await podUids();
  const selector = 'app.kubernetes.io/name=holdfast-operator';
  const path = 'jsonpath={.items[0].metadata.name}';
  const name = await system('get', 'deployments', '-l', selector, '-o', path);
  const deployment = JSON.parse(await system('get', 'deployment', name, '-o', 'json')) as {
    spec: { template: { spec: { containers: { name: string; args: string[] }[] } } };
  };
  const [container] = deployment.spec.template.spec.containers;
  const setImage = async (args: readonly string[]): Promise<void> => {
    const containers = [{ name: container.name, args }];
    const patch = { spec: { template: { spec: { containers } } } };
    await system('patch', 'deployment', name, '-p', JSON.stringify(patch));
    await deploymentReady();
    await someoneLeads();
  };
  try {
    await setImage(
      container.args.map((arg) => (arg.startsWith('--image=') ? '--image=holdfast:next' : arg)),
    );
    await sleep(10_000);
    expect(await podUids()).toEqual(before);
    const { status } = await namespace.cluster('one');
    expect(status.effective?.image).not.toBe('holdfast:next');
  } finally {
    await setImage(container.args);
  }
});
