/**
 * Runs examples/aws/main.tf with OpenTofu and the real AWS provider against local mode. The provider is slow,
 * so the test runs only if HOLDFAST_TOFU names a conda environment with `opentofu` and `terraform-provider-aws`.
 */
import { copyFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LocalGateway, ROOT } from './local-gateway.ts';

const PREFIX = process.env['HOLDFAST_TOFU'] ?? '';

test.skipIf(PREFIX === '')(
  'OpenTofu applies, plans no change, changes, imports and destroys',
  { timeout: 3_600_000 },
  async () => {
    const gateway = new LocalGateway();
    onTestFinished(() => gateway.stop());
    await gateway.start();
    const { folder, memorydb } = gateway;
    copyFileSync(join(ROOT, 'examples/aws/main.tf'), join(folder, 'main.tf'));
    // Without a `direct` block, OpenTofu contacts no registry.
    const mirror = `filesystem_mirror {\npath = "${resolve(PREFIX, 'plugins')}"\n}`;
    writeFileSync(join(folder, 'tofurc'), `provider_installation {\n${mirror}\n}\n`);
    const variables = {
      TF_CLI_CONFIG_FILE: join(folder, 'tofurc'),
      TF_CLI_ARGS: '-no-color',
      TF_INPUT: '0',
      CHECKPOINT_DISABLE: '1',
      TF_VAR_endpoint: gateway.variables['AWS_ENDPOINT_URL'],
      TF_VAR_password: 'Terraform0123456789',
    };
    const tofu = async (line: string) => {
      const startedMs = performance.now();
      const output = await gateway.run(resolve(PREFIX, 'bin/tofu'), line.split(' '), variables);
      console.log(`tofu ${line}: ${Math.round((performance.now() - startedMs) / 1000)} s`);
      return output;
    };

    await tofu('init');
    expect(await tofu('apply -auto-approve')).toContain('6 added, 0 changed, 0 destroyed');
    expect(await tofu('plan')).toContain('No changes.');

    Object.assign(variables, {
      TF_VAR_shards: '2',
      TF_VAR_replicas: '0',
      TF_VAR_eviction_policy: 'allkeys-lru',
      TF_VAR_password: 'Rotated01234567890',
    });
    expect(await tofu('apply -auto-approve')).toContain('0 added, 3 changed, 0 destroyed');
    expect((await memorydb.describeClusters({ ShowShardDetails: true })).Clusters).toMatchObject([
      { Shards: [{ NumberOfNodes: 1 }, { NumberOfNodes: 1 }] },
    ]);

    await tofu('state rm aws_memorydb_cluster.orders');
    await tofu('import aws_memorydb_cluster.orders orders');
    expect(await tofu('plan')).toContain('No changes.');

    expect(await tofu('destroy -auto-approve')).toContain('6 destroyed');
    expect((await memorydb.describeClusters({})).Clusters).toEqual([]);
  },
);
