/**
 * Checks the names in every code block and inline command of the README and the manual, without Kubernetes.
 * local.test.ts runs the blocks that work locally, and test/e2e runs those that need Kubernetes.
 */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { isKnownMetric, metricsIn } from '../metrics/known-metrics.ts';
import { faultsOf } from './call-faults.ts';
import { yamlFaults } from './manifest-faults.ts';
import { type CodeBlock, PAGES, ROOT, typedIn } from './pages.ts';
import { RecordingShell } from './recording-shell.ts';

const shell = new RecordingShell();
afterAll(() => shell.close());

/** Returns the faults of the commands in a shell script. */
function shellFaults(text: string): readonly string[] {
  try {
    const calls = shell.paste(text);
    return calls.length === 0 ? ['it calls no known program'] : calls.flatMap(faultsOf);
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
    case 'redis':
      // Other tests run these programs; all-run.test.ts enforces that.
      return [];
    case '':
      return /[─│]/.test(block.text) ? [] : ['a block without a language must be a diagram'];
    default:
      return [`no check exists for the language ${block.language}`];
  }
}

// The blocks of these pages are diagrams or source code.
const DESIGN_PAGES = /^docs\/(ARCHITECTURE\.md|internals\/)/;
const withBlocks = PAGES.filter(
  ({ path, blocks }) => blocks.length > 0 && !DESIGN_PAGES.test(path),
);

test.each(withBlocks)('$path: the names in its code blocks exist', ({ blocks, markdown }) => {
  const wrong = blocks
    .map((block) => ({ text: block.text, faults: blockFaults(block, markdown) }))
    .filter(({ faults }) => faults.length > 0);
  expect(wrong).toEqual([]);
});

const withCommands = PAGES.filter(({ commands }) => commands.length > 0);

test.each(withCommands)('$path: the names in its inline commands exist', ({ commands }) => {
  const wrong = commands
    .map((text) => ({ text, faults: shellFaults(text) }))
    .filter(({ faults }) => faults.length > 0);
  expect(wrong).toEqual([]);
});

test('every metric that a page names exists', () => {
  const info = readFileSync(join(ROOT, 'src/engine/commands/server/info-sections.ts'), 'utf8');
  const wrong = PAGES.flatMap(({ path, markdown }) =>
    metricsIn(markdown)
      // Other metrics come from prom-client. Pages name a histogram without its series suffix.
      .filter((name) => name.startsWith('holdfast_') && !isKnownMetric(name))
      .filter((name) => !isKnownMetric(`${name}_count`))
      // Fields of INFO have the same prefix.
      .filter((name) => !info.includes(`['${name}',`))
      // prometheus-adapter derives these metrics.
      .filter((name) => !markdown.includes(`name: {as: ${name}}`))
      .map((name) => `${path}: ${name}`),
  );
  expect(wrong).toEqual([]);
});

test('the options and cases of `npm run bench` exist', async () => {
  const typed = PAGES.flatMap(({ blocks, commands }) => [...blocks.map(typedIn), ...commands]);
  const calls = typed
    .filter((text) => text.includes('npm run bench -- '))
    .flatMap((text) => shell.paste(text));
  const lines = calls.map(({ args }) => args.slice(args.indexOf('--') + 1 || args.length));
  expect(lines.flat().length).toBeGreaterThan(5);
  // `--against` accepts only some groups, so the calls with it are checked separately.
  for (const compares of [false, true]) {
    const words = lines.filter((line) => line.includes('--against') === compares).flat();
    const list = [join(ROOT, 'bench/main.ts'), '--list', ...words];
    await expect(promisify(execFile)(process.execPath, list)).resolves.toBeDefined();
  }
});

test.each([
  ['curl https://example.com', /curl: command not found/],
  ['echo nothing', /it calls no known program/],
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
  ['helm test holdfast', /namespace holdfast-system/],
  ['kind create cluster --config test/e2e/knid.yaml', /no test\/e2e\/knid\.yaml/],
  ['npm run bensh', /no script bensh/],
])('the checks reject %s', (text, fault) => {
  expect(shellFaults(text).join()).toMatch(fault);
});
