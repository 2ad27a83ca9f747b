/** The setup of the e2e tests, run against programs that only record how they were called. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';

const RECORDER = `#!/bin/sh
echo "\${0##*/} $1: $(cat "$KUBECONFIG" 2>/dev/null)$HELM_KUBECONTEXT" >> "$HOME/calls"
case "\${0##*/} $1 $2" in
  'kind create '*) echo created > "$KUBECONFIG" ;;
  'kind get kubeconfig') echo test-cluster ;;
esac
`;

test("on kind, neither setup nor teardown uses or changes the user's kubeconfig", async () => {
  const home = mkdtempSync(join(tmpdir(), 'holdfast-kubeconfig-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  for (const name of ['kind', 'kubectl', 'helm', 'docker']) {
    writeFileSync(join(home, name), RECORDER, { mode: 0o755 });
  }
  writeFileSync(join(home, 'config'), 'production');
  const env = {
    HOME: home,
    PATH: [home, process.env['PATH']].join(delimiter),
    KUBECONFIG: join(home, 'config'),
    HELM_KUBECONTEXT: 'production',
    E2E_IMAGE: 'holdfast:test',
    E2E_CLIENTS_IMAGE: 'clients:test',
  };
  const setup = JSON.stringify(join(import.meta.dirname, '../e2e/setup.ts'));
  const script = `const { setup } = await import(${setup}); await (await setup())();`;
  await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script], { env });
  const calls = readFileSync(join(home, 'calls'), 'utf8');
  expect(calls).not.toContain('production');
  expect(new Set(calls.match(/^(helm|kubectl) .*/gm))).toEqual(
    new Set(
      ['kubectl get', 'kubectl delete', 'helm upgrade', 'helm uninstall'].map(
        (call) => `${call}: test-cluster`,
      ),
    ),
  );
  expect(readFileSync(join(home, 'config'), 'utf8')).toBe('production');
});
