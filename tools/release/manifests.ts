/** Builds the two ways to install a release on Kubernetes: the packaged chart, and one file for `kubectl apply`. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseDocument, stringify } from 'yaml';
import { ROOT, run } from './run.ts';

const NAMESPACE = 'holdfast-system';
/** The oldest version that the chart supports. Without it, Helm assumes the version that it was built for. */
const KUBERNETES_VERSION = '1.31.0';

/** Writes the chart's archive into `folder`, with `repository` as the default image repository. */
export function packageChart(repository: string, folder: string): void {
  const copy = mkdtempSync(join(tmpdir(), 'holdfast-chart-'));
  try {
    cpSync(join(ROOT, 'charts/holdfast'), copy, { recursive: true });
    const values = parseDocument(readFileSync(join(copy, 'values.yaml'), 'utf8'));
    values.setIn(['image', 'repository'], repository);
    writeFileSync(join(copy, 'values.yaml'), values.toString({ lineWidth: 0 }));
    run('helm', 'package', copy, '--destination', folder);
  } finally {
    rmSync(copy, { recursive: true });
  }
}

/** Returns the content of install.yaml: a namespace, and the chart with its default values and this image. */
export function renderInstallFile(repository: string, tag: string): string {
  const namespace = {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: NAMESPACE, labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } },
  };
  const objects = run(
    'helm',
    'template',
    'holdfast',
    'charts/holdfast',
    `--namespace=${NAMESPACE}`,
    `--kube-version=${KUBERNETES_VERSION}`,
    `--set-string=image.repository=${repository},image.tag=${tag}`,
  );
  const warning =
    '# `kubectl delete -f` on this file deletes the CRDs, and with them every cluster.\n';
  return `${warning}${stringify(namespace)}${objects}`;
}
