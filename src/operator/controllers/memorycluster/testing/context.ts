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
  const env: Omit<ControllerEnv, 'caches'> = {
    client,
    applier: new Applier(client, metrics, quiet),
    recorder: new Recorder(client, 'test', quiet),
    metrics,
    log: quiet,
    secrets: new SecretReader(client),
    enqueue: () => undefined,
    appliedUsers: new Map(),
  };
  return env as ControllerEnv;
}
