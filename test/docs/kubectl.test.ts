/** Compares the command table and the sample output on the page of the kubectl plugin with the CLI. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { status } from '#cli/commands/status.ts';
import { SUBCOMMANDS } from '../../src/cli/command-line.ts';
import { Kubernetes } from '../../src/cli/testing/kubernetes.ts';
import { PAGES } from './pages.ts';

const page = PAGES.find(({ path }) => path === 'docs/how-to/kubectl-plugin.md');
const kube = new Kubernetes();

beforeAll(() => kube.start());
afterAll(() => kube.stop());

test('the table lists every Kubernetes command with its operands', () => {
  const section = page?.markdown.split(/^## /m).find((text) => text.startsWith('Commands\n')) ?? '';
  const calls = [...section.matchAll(/^\| `(.+?)` \|/gm)].map(([, call]) => call);
  const ofKube = [...SUBCOMMANDS.values()].filter(({ options }) => 'kubeconfig' in options);
  const synopses = ofKube.map(({ synopsis }) =>
    // The table omits options, and the member that can be named instead of a shard.
    synopsis
      .replace(/ \[?-.*$/, '')
      .replace('SHARD|MEMBER', 'SHARD')
      .replace('|', '\\|'),
  );
  expect(calls.toSorted()).toEqual(synopses.toSorted());
});

test('`status` prints the output that the page shows', async () => {
  kube.putCluster();
  const amounts = `holdfast_memory_used_bytes ${2 ** 29}\nholdfast_maxmemory_bytes ${2 ** 30}\n`;
  const lag = 'holdfast_replication_lag_entries{peer="shop-0001-002"} 0\n';
  kube.metrics.set('shop-0001-001-0', `holdfast_role{role="primary"} 1\n${amounts}${lag}`);
  kube.metrics.set('shop-0001-002-0', `holdfast_role{role="replica"} 1\n${amounts}`);
  kube.metrics.set('shop-0001-l01-0', 'holdfast_role{role="log"} 1\n');
  const { stdout } = await kube.run(status, ['shop']);
  const shown = page?.blocks.map(({ text }) => text).filter((text) => text.startsWith('$ '));
  expect(shown).toEqual([`$ kubectl holdfast status shop\n${stdout}`]);
});
