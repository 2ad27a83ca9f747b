/**
 * Creates a controller context with a real API client and no caches, for tests that check which objects are written.
 */
import { Applier } from '#kube/apply.ts';
import type { KubeClient } from '#kube/client.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { SecretReader } from '#operator/controllers/secrets.ts';
import { Metrics } from '#operator/runtime/metrics.ts';
import { Recorder } from '#operator/runtime/recorder.ts';

const quiet = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};

export function envWithClient(client: KubeClient): ControllerEnv {
  const metrics = new Metrics();
  const applier = new Applier(client, metrics, quiet);
  // The operator's own implementation would load the user's kubeconfig. holdfast-operator.test.ts covers it.
  const finalizers: ControllerEnv['finalizers'] = {
    async setFinalizers(kind, { metadata: { namespace = '', name, uid = '' } }, names) {
      await applier.patchMetadata(kind, namespace, name, { uid, finalizers: names });
    },
    advanceFinalizer(kind, object, ours) {
      const others = (object.metadata.finalizers ?? []).filter((one) => one !== ours);
      const isLive = object.metadata.deletionTimestamp === undefined;
      return finalizers.setFinalizers(kind, object, isLive ? [...others, ours] : others);
    },
  };
  const env: Omit<ControllerEnv, 'caches'> = {
    client,
    applier,
    finalizers,
    recorder: new Recorder(client, 'test', quiet),
    metrics,
    log: quiet,
    secrets: new SecretReader(client),
    enqueue: () => undefined,
    appliedUsers: new Map(),
  };
  return env as ControllerEnv;
}
