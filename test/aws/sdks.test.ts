/** Creates and describes a cluster in local mode with each AWS SDK, and checks that errors arrive with their types. */
import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterAlreadyExistsFault, ClusterNotFoundFault } from '@aws-sdk/client-memorydb';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LocalGateway, ROOT } from './local-gateway.ts';

const HAS_GO = spawnSync('go', ['version']).status === 0;
const gateway = new LocalGateway();

beforeAll(() => gateway.start());
afterAll(() => gateway.stop());

test('the JavaScript SDK', async () => {
  const { memorydb } = gateway;
  const ClusterName = 'javascript';
  const input = { ClusterName, NodeType: 'db.t4g.small', ACLName: 'open-access' };
  await expect(memorydb.describeClusters({ ClusterName })).rejects.toThrow(ClusterNotFoundFault);
  await memorydb.createCluster(input);
  await expect(memorydb.createCluster(input)).rejects.toThrow(ClusterAlreadyExistsFault);
  await expect
    .poll(async () => (await memorydb.describeClusters({ ClusterName })).Clusters)
    .toMatchObject([{ Status: 'available', NumberOfShards: 1 }]);
});

test('boto3, with a web identity token instead of a key', async () => {
  const cli = [join(ROOT, 'src/cli/main.ts'), 'token', '--gateway', '--data', gateway.data];
  const tokenFile = join(gateway.folder, 'token');
  writeFileSync(tokenFile, await gateway.run(process.execPath, cli));
  const output = await gateway.run('python', [join(import.meta.dirname, 'boto3_client.py')], {
    AWS_ACCESS_KEY_ID: '',
    AWS_SECRET_ACCESS_KEY: '',
    AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile,
    AWS_ROLE_ARN: 'arn:aws:iam::000000000000:role/local',
  });
  expect(output.trim().split('\n')).toEqual([
    'assume-role-with-web-identity',
    'not found',
    'available',
    'invalid period',
  ]);
});

test.skipIf(!HAS_GO)('the Go SDK, which sends CBOR', { timeout: 600_000 }, async () => {
  const program = join(gateway.folder, 'go-client');
  const cwd = join(import.meta.dirname, 'go');
  execFileSync('go', ['build', '-buildvcs=false', '-o', program, '.'], { cwd });
  expect((await gateway.run(program, [])).trim().split('\n')).toEqual([
    'not found: true rpc-v2-cbor',
    'available with 2 nodes',
    'IsPrimary: 1, recent: true',
    'invalid period: true',
  ]);
});
