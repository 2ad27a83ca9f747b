/**
 * Every block of README and docs, and every command in their text, as far as that can be told without a Kubernetes: is
 * there what it names? What works on this machine is run by local.test.ts, what needs a cluster by test/e2e.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { isKnownMetric, metricsIn } from '../metrics/known-metrics.ts';
import { faultsOf } from './call-faults.ts';
import { yamlFaults } from './manifest-faults.ts';
import { NotingShell } from './noted-calls.ts';
import { type CodeBlock, PAGES, ROOT, typedIn } from './pages.ts';

const shell = new NotingShell();
afterAll(() => shell.close());

/** What is wrong with lines for a shell. */
function shellFaults(text: string): readonly string[] {
  try {
    const calls = shell.paste(text);
    return calls.length === 0 ? ['it calls nothing that is known'] : calls.flatMap(faultsOf);
  } catch (error) {
    return [String(error)];
  }
}

function blockFaults(block: CodeBlock, page: string): readonly string[] {
  switch (block.language) {
    case 'sh':
    case 'console':
      return shellFaults(typedIn(block));
    case 'yaml':
      return yamlFaults(block.text, page);
    case 'js':
    case 'python':
      // they are run: see all-run.test.ts
      return [];
    default:
      return ['nobody knows its language'];
  }
}

// their blocks are diagrams
const DESIGN_PAGES = /^docs\/(ARCHITECTURE\.md|internals\/)/;
const withBlocks = PAGES.filter(
  ({ path, blocks }) => blocks.length > 0 && !DESIGN_PAGES.test(path),
);

test.each(withBlocks)('$path: what its blocks name is there', ({ blocks, markdown }) => {
  const wrong = blocks
    .map((block) => ({ text: block.text, faults: blockFaults(block, markdown) }))
    .filter(({ faults }) => faults.length > 0);
  expect(wrong).toEqual([]);
});

const withCommands = PAGES.filter(({ commands }) => commands.length > 0);

test.each(withCommands)('$path: what commands in its text name is there', ({ commands }) => {
  const wrong = commands
    .map((text) => ({ text, faults: shellFaults(text) }))
    .filter(({ faults }) => faults.length > 0);
  expect(wrong).toEqual([]);
});

test('metrics that pages name are there', () => {
  const wrong = PAGES.flatMap(({ path, markdown }) =>
    metricsIn(markdown)
      // others are those of prom-client; a histogram is named without the ends of its series
      .filter((name) => name.startsWith('holdfast_') && !isKnownMetric(name))
      .filter((name) => !isKnownMetric(`${name}_count`))
      // what prometheus-adapter makes
      .filter((name) => !markdown.includes(`name: {as: ${name}}`))
      .map((name) => `${path}: ${name}`),
  );
  expect(wrong).toEqual([]);
});

test('options and cases of `npm run bench` are there', async () => {
  const typed = PAGES.flatMap(({ blocks, commands }) => [...blocks.map(typedIn), ...commands]);
  const calls = typed
    .filter((text) => text.includes('npm run bench -- '))
    .flatMap((text) => shell.paste(text));
  const words = calls.flatMap(({ args }) => args.slice(args.indexOf('--') + 1 || args.length));
  expect(words.length).toBeGreaterThan(5);
  const list = [join(ROOT, 'bench/main.ts'), '--list', ...words];
  await expect(promisify(execFile)(process.execPath, list)).resolves.toBeDefined();
});

test.each([
  ['curl https://example.com', /curl: command not found/],
  ['echo nothing', /it calls nothing/],
  ['kubectl get memoryclusterz', /no kind memoryclusterz/],
  ['kubectl get pods --color', /--color/],
  ['kubectl get pods -l holdfast.dev/clusters=shop', /no object has the label/],
  ['kubectl wait hfc/shop --for=condition=Redy', /no condition Redy/],
  [`kubectl get hfc shop -o 'jsonpath={.status.effective.window}'`, /no field/],
  ['kubectl annotate hfc shop holdfast.dev/failovr=0001@1', /does not read/],
  [`kubectl patch hfc shop --patch 'spec: {shards: 3}'`, /spec\.shards: is not a known field/],
  ['kubectl apply -f - <<< "{kind: User, metadata: {name: a}}"', /apiVersion/],
  ['kubectl exec -it svc/shop -- redis-cli --tsl', /redis-cli has no --tsl/],
  ['kubectl holdfast statsu', /unknown command statsu/],
  ['bin/holdfast local examples/quickstart.yaml --ones', /--ones/],
  ['bin/holdfast local examples/slowstart.yaml', /no examples\/slowstart\.yaml/],
  ['helm install holdfast charts/holdfast --set image.tagg=1', /no value image\.tagg/],
  ['npm run bensh', /no script bensh/],
])('%s would be told', (text, fault) => {
  expect(shellFaults(text).join()).toMatch(fault);
});
