import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { complete, completion } from './complete.ts';
import { failover } from './commands/failover.ts';
import { local } from './commands/local.ts';
import { Kubernetes } from './testing/kubernetes.ts';

const VERBS = new Map([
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
  [['local', 'x'], ':0\n'],
])('after %j, completion suggests %j', async (words, said) => {
  const verb = {
    ...completion,
    run: () => complete(VERBS, ['-n', 'app', '--kubeconfig', kube.kubeconfig, ...words]),
  };
  expect((await kube.run(verb, [])).stdout).toBe(said);
});

test('completion suggests nothing if Kubernetes is unreachable', async () => {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  await complete(VERBS, ['--kubeconfig', `${kube.folder}/none`, 'failover', '']);
  expect(write.mock.calls).toEqual([[':4\n']]);
  write.mockRestore();
});
