/** docs/KUBECTL.md against the program: its table of commands, and what it shows of their answers. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SUBCOMMANDS } from '../../src/cli/command-line.ts';
import { status } from '#cli/commands/status.ts';
import { Kubernetes } from '../../src/cli/testing/kubernetes.ts';
import { PAGES } from './pages.ts';

const page = PAGES.find(({ path }) => path === 'docs/KUBECTL.md');
const kube = new Kubernetes();

beforeAll(() => kube.start());
afterAll(() => kube.stop());

test('the table has every command that looks after clusters on Kubernetes, as it is called', () => {
  const [beginning = ''] = page?.markdown.split(/^## /m) ?? [];
  const calls = [...beginning.matchAll(/^\| `(.+?)` \|/gm)].map(([, call]) => call);
  const ofKube = [...SUBCOMMANDS.values()].filter(({ options }) => 'kubeconfig' in options);
  const synopses = ofKube.map(({ synopsis }) =>
    // options are in its help, and what may stand in place of a shard in the text
    synopsis.replace(/ \[?-.*$/, '').replace('SHARD|MEMBER', 'SHARD'),
  );
  expect(calls.toSorted()).toEqual(synopses.toSorted());
});

test('`status` answers what the page shows', async () => {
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
