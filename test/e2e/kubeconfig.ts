/** Gives the run a kubeconfig of its own, so that no command can act on the user's current context. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Driver } from './driver.ts';

/** These variables make helm or kubectl use another server, context or identity than the kubeconfig names. */
const OVERRIDES = /^(HELM_KUBE|KUBERNETES_(MASTER|SERVICE_))/;

/** Changes this process's environment, which the test workers and every program that they start inherit. */
export async function useOwnKubeconfig(driver: Driver): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-e2e-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const path = join(folder, 'kubeconfig');
  for (const name of Object.keys(process.env)) {
    if (OVERRIDES.test(name)) Reflect.deleteProperty(process.env, name);
  }
  // Set first, because `kind create cluster` writes to this file and switches its current context.
  process.env['KUBECONFIG'] = path;
  writeFileSync(path, await driver.kubeconfig(), { mode: 0o600 });
}
