/** Rebuilds a resharded, encrypted cluster after Kubernetes has lost every object of it except the claims. */
import { expect, onTestFinished, test } from 'vitest';
import { change } from './change.ts';
import { Namespace } from './cluster.ts';
import { Administrator } from './mistakes/administrator.ts';
import { baselineOf, converge, printEvidence } from './mistakes/convergence.ts';
import { RecordingWriter } from './mistakes/recording-writer.ts';

test("a resharded cluster returns with all data from its claims, the user's Secret and its manifest", {
  timeout: 1_200_000,
}, async () => {
  const namespace = await Namespace.create('e2e-from-claims');
  const admin = new Administrator(namespace, { numShards: 2 });
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') await printEvidence(admin);
    await namespace.drop();
  });
  await admin.create();
  const baseline = await baselineOf(admin);
  const writer = await RecordingWriter.start(namespace);
  await writer.advance(100);
  await change(namespace, 'shop', { numShards: 1 });
  const { shards } = await change(namespace, 'shop', { numShards: 2 });
  expect(shards.map(({ name }) => name)).toEqual(['0001', '0003']);
  await writer.advance(50);

  await admin.deleteAllButClaims();
  admin.adoptClusterId = baseline.clusterId;
  await admin.apply();
  await converge(admin, baseline, false);
  const { status } = await namespace.cluster('shop');
  expect(status.shards).toMatchObject(shards.map(({ name, slots }) => ({ name, slots })));
  await writer.advance(50);
  await writer.stop();
  admin.log(`all ${await writer.verify()} acknowledged writes are present`);
});
