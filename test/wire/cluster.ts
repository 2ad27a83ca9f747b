/** Starts a local cluster of real processes for the tests of one file. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { LocalCluster, type LocalClusterOptions } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import type { Options } from '#protocol/config/options.ts';

/** The user that test applications log in as, if the cluster has users. */
export const APP = { username: 'app', password: 'app-password-0123456789' };

/** Returns the cluster that the manifests define. It starts before the first test and is deleted after the last. */
export function clusterForTests(
  manifests: string,
  nodeOptions: Partial<Options> = {},
  options: Pick<LocalClusterOptions, 'onEvent' | 'tokenTrust' | 'zoneOf'> = {},
): LocalCluster {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-wire-'));
  const [definition] = defineClusters(parseManifests('test', manifests));
  const cluster = new LocalCluster({ definition, directory, basePort: 0, nodeOptions, ...options });
  beforeAll(() => cluster.start(), 120_000);
  afterAll(async () => {
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  return cluster;
}
