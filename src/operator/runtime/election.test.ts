import { afterEach, beforeEach, expect, test } from 'vitest';
import { KubeClient } from '#kube/client.ts';
import { stringAt } from '#kube/object.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { Election, microTime } from './election.ts';

const LEASE = '/apis/coordination.k8s.io/v1/namespaces/ops/leases/operator';
const quiet = { info: () => undefined };

let server: FakeApiServer;
let clients: KubeClient[];
let elections: Election[];
let events: string[];

beforeEach(async () => {
  server = new FakeApiServer();
  await server.start();
  clients = [];
  elections = [];
  events = [];
});

afterEach(async () => {
  await Promise.all(elections.map((election) => election.stop()));
  for (const client of clients) client.close();
  await server.stop();
});

/** A lease that expires during the test. Tests in which it must not expire use the operator's defaults. */
const SHORT = { leaseMs: 300, renewMs: 200 };

function candidate(identity: string, times: Partial<typeof SHORT> = {}): Election {
  const client = new KubeClient({ config: server.config() });
  clients.push(client);
  const election = new Election({
    client,
    namespace: 'ops',
    name: 'operator',
    identity,
    retryMs: 40,
    ...times,
    onElected: () => events.push(`${identity} elected`),
    onLost: () => events.push(`${identity} lost`),
    log: quiet,
  });
  elections.push(election);
  election.start();
  return election;
}

test('one of two candidates leads, and the other takes over when the first releases the lease', async () => {
  const first = candidate('a');
  await expect.poll(() => events).toEqual(['a elected']);
  candidate('b');
  await first.stop();
  await expect.poll(() => events).toEqual(['a elected', 'b elected']);
  expect(stringAt(server.object(LEASE), 'spec', 'holderIdentity')).toBe('b');
});

test('a leader that cannot renew reports the loss before another candidate can lead', async () => {
  candidate('a', SHORT);
  await expect.poll(() => events).toEqual(['a elected']);
  server.fault = () => 'handled';
  await expect.poll(() => events).toEqual(['a elected', 'a lost']);
  server.fault = () => null;
  candidate('b', SHORT);
  await expect.poll(() => events).toContain('b elected');
});

test('a leader reports the loss immediately if another candidate holds its lease', async () => {
  candidate('a');
  await expect.poll(() => events).toEqual(['a elected']);
  const lease = server.object(LEASE);
  if (lease === undefined) throw new Error('no lease');
  const spec = { ...(lease['spec'] as object), holderIdentity: 'thief' };
  server.put('/apis/coordination.k8s.io/v1/namespaces/ops/leases', { ...lease, spec });
  await expect.poll(() => events).toEqual(['a elected', 'a lost']);
});

test('timestamps have six fractional digits', () => {
  expect(microTime(0)).toBe('1970-01-01T00:00:00.000000Z');
});
