import { afterEach, beforeEach, expect, test } from 'vitest';
import { KubeClient } from '#kube/client.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { Recorder } from './recorder.ts';
import type { EventInput } from '#control/status/event.ts';

const EVENT: EventInput = {
  type: 'Normal',
  reason: 'PrimaryChanged',
  action: 'Observe',
  note: 'b',
};

let server: FakeApiServer;
let client: KubeClient;
let recorder: Recorder;

beforeEach(async () => {
  server = new FakeApiServer();
  await server.start();
  client = new KubeClient({ config: server.config() });
  recorder = new Recorder(client, 'test', { debug: () => undefined });
});

afterEach(async () => {
  client.close();
  await server.stop();
});

function record(version: number, event = EVENT): Promise<void> {
  const metadata = { name: 'shop', namespace: 'app', uid: 'u', resourceVersion: String(version) };
  return recorder.record(
    { apiVersion: 'holdfast.dev/v1alpha1', kind: 'MemoryCluster', metadata },
    event,
  );
}

async function written(): Promise<readonly unknown[]> {
  const path = '/apis/events.k8s.io/v1/namespaces/app/events';
  return (await client.request<{ items: unknown[] }>({ method: 'GET', path })).items;
}

test('a repeated occurrence creates a second Event', async () => {
  for (const version of [1, 1, 2]) await record(version);
  expect(await written()).toHaveLength(2);
});

test('an action creates one Event, however many reconciles plan it', async () => {
  for (const version of [1, 2, 3]) await record(version, { ...EVENT, occasion: 'pod-1' });
  await record(3, { ...EVENT, occasion: 'pod-2' });
  expect(await written()).toHaveLength(2);
});

test('repetitions after the tenth Event are counted in its series', async () => {
  for (let version = 1; version <= 14; version++) await record(version);
  const events = await written();
  expect(events).toHaveLength(10);
  expect(events.at(-1)).toMatchObject({ series: { count: 5 } });
});
