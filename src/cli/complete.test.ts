import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { failover } from '#cli/commands/failover.ts';
import { local } from '#cli/commands/local.ts';
import { Kubernetes } from '#cli/testing/kubernetes.ts';
import { complete, completion } from './complete.ts';

const SUBCOMMANDS = new Map([
  ['failover', failover],
  ['local', local],
]);
let kube: Kubernetes;

beforeEach(async () => {
  kube = new Kubernetes();
  await kube.start();
  kube.putCluster();
});

afterEach(async () => {
  await kube.stop();
});

test.each([
  [['f'], 'failover\n:4\n'],
  [['failover', ''], 'shop\n:4\n'],
  [['failover', 'shop', ''], '0001\nshop-0001-001\nshop-0001-002\nshop-0001-l01\n:4\n'],
  [['failover', 'shop', '--no'], '--no-wait\n:4\n'],
  [['failover', '--h'], '--help\n:4\n'],
  [['h'], 'help\n:4\n'],
  [['help', 'l'], 'local\n:4\n'],
  [['local', 'x'], ':0\n'],
])('after %j, completion suggests %j', async (words, output) => {
  const subcommand = {
    ...completion,
    run: () => complete(SUBCOMMANDS, ['-n', 'app', '--kubeconfig', kube.kubeconfig, ...words]),
  };
  expect((await kube.run(subcommand, [])).stdout).toBe(output);
});

test('completion suggests nothing if Kubernetes is unreachable', async () => {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  await complete(SUBCOMMANDS, ['--kubeconfig', `${kube.folder}/none`, 'failover', '']);
  expect(write.mock.calls).toEqual([[':4\n']]);
  write.mockRestore();
});
