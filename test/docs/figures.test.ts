/** Checks the figures and examples in the README and the manual against their sources. */
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { parseQuantity } from '#api/schema/quantity.ts';
import { isAccessError, parseAccessString } from '#protocol/acl/access-string.ts';
import { REDIS_CATALOG } from '#protocol/acl/redis-commands.ts';
import { planMemory } from '#control/resources/memory.ts';
import { blockOf } from './excerpts.ts';
import { PAGES } from './pages.ts';

function section(path: string, heading: string): string {
  const sections = PAGES.find((page) => page.path === path)?.markdown.split(/^## /m) ?? [];
  return sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
}

test('the sizing example has the maxmemory and the volume size that the operator computes', () => {
  const manifest = blockOf('docs/how-to/size-a-cluster.md', 'kind: MemoryCluster');
  const { spec } = parse(manifest) as {
    spec: { resources: { limits: { memory: string } }; storage: { size: string } };
  };
  const plan = planMemory(
    parseQuantity(spec.resources.limits.memory) ?? 0,
    parseQuantity(spec.storage.size) ?? 0,
  );
  const mebibytes = (bytes: number): string => `${(bytes / 2 ** 20).toLocaleString('en-US')} MiB`;
  const example = section('docs/how-to/size-a-cluster.md', 'Example');
  expect(plan.storageFits).toBe(true);
  expect(example).toContain(`\`maxmemory\` of ${mebibytes(plan.maxmemoryBytes)}`);
  expect(example).toContain(`needs ${mebibytes(plan.wantedStorageBytes)}`);
});

test('the example access strings are valid', () => {
  const table = section('docs/how-to/manage-users.md', 'Set permissions');
  const examples = [...table.matchAll(/`((?:on |off|\+)[^`]*)`/g)].map(([, rules]) => rules);
  expect(examples.length).toBeGreaterThan(4);
  expect(
    examples.filter((rules) => isAccessError(parseAccessString(rules, REDIS_CATALOG))),
  ).toEqual([]);
});
