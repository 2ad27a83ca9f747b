/** Tests the Helm chart: a second release, upgrades, platforms that assign user IDs, and optional parts. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { KINDS } from '#api/kinds.ts';
import { helm, Namespace } from './cluster.ts';
import { holdfastImage, PROJECT_FOLDER } from './images.ts';
import { RELEASE, SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl } from './shell.ts';

const CHART = join(PROJECT_FOLDER, 'charts', 'holdfast');
const CRDS = Object.values(KINDS).map(({ plural }) => `${plural}.holdfast.dev`);
const OTHER = 'e2e-again';

let namespace: Namespace;

beforeAll(async () => {
  namespace = await Namespace.create(OTHER);
});

afterAll(async () => {
  await namespace.drop();
});

async function ownersOfCrds(): Promise<string[]> {
  const path = '{range .items[*]}{.metadata.annotations.meta\\.helm\\.sh/release-name}{"\\n"}{end}';
  return (await kubectl(['get', 'crd', ...CRDS, '-o', `jsonpath=${path}`])).trim().split('\n');
}

test('the CRDs belong to the release that was installed or upgraded last, and outlive it', async () => {
  const image = holdfastImage();
  const colon = image.lastIndexOf(':');
  const repository = `image.repository=${image.slice(0, colon)}`;
  const tag = `image.tag=${image.slice(colon + 1)}`;
  const set = ['--set', `replicas=0,${repository},${tag}`];
  await helm('install', OTHER, CHART, '--namespace', OTHER, '--wait', ...set);
  expect(await ownersOfCrds()).toEqual(CRDS.map(() => OTHER));
  await helm('uninstall', OTHER, '--namespace', OTHER, '--wait');
  expect(await ownersOfCrds()).toEqual(CRDS.map(() => OTHER));
  // The first upgrade takes ownership of the CRDs. The second runs with them already in the release.
  for (const _ of [1, 2]) {
    await helm('upgrade', RELEASE, CHART, '-n', SYSTEM_NAMESPACE, '--reuse-values', '--wait');
    expect(await ownersOfCrds()).toEqual(CRDS.map(() => RELEASE));
  }
});

test('helm test writes and reads a key in a cluster of its own', async () => {
  expect(await helm('test', RELEASE, '--namespace', SYSTEM_NAMESPACE)).toMatch(
    /TEST SUITE: +holdfast-test-smoke\n.*\n.*\nPhase: +Succeeded/,
  );
});

test('pods set no user ID on OpenShift, and use runAsUser if it is set', async () => {
  const ids = async (...words: string[]): Promise<string[]> => {
    const text = await helm('template', OTHER, CHART, '--set', 'crds.create=false', ...words);
    return [...new Set(text.match(/(runAsUser|runAsGroup|--run-as-user)\W+\w+/g))];
  };
  expect(await ids()).toEqual(['runAsUser: 1000', 'runAsGroup: 1000', '--run-as-user=1000']);
  expect(await ids('--api-versions', 'security.openshift.io/v1')).toEqual(['--run-as-user=none']);
  expect(await ids('--set', 'runAsUser=1000660000')).toEqual([
    'runAsUser: 1000660000',
    'runAsGroup: 1000660000',
    '--run-as-user=1000660000',
  ]);
});

test('the admission policy is installed by default, and left out if the chart may not create RBAC objects', async () => {
  const parts = async (set: string): Promise<number> => {
    const text = await helm('template', OTHER, CHART, '--set', `crds.create=false,${set}`);
    return text.match(/^kind: ValidatingAdmissionPolicy|--admission-policy/gm)?.length ?? 0;
  };
  expect(await parts('watchNamespaces={shop}')).toBe(9);
  expect(await parts('admissionPolicy=null')).toBe(7);
  expect(await parts('admissionPolicy.create=false')).toBe(0);
  expect(await parts('rbac.create=false')).toBe(0);
  expect(await parts('rbac.create=false,admissionPolicy.create=true')).toBe(7);
});

test('the default backup location is passed to the operator, and an incomplete one is refused', async () => {
  const render = (set: string): Promise<string> =>
    helm('template', OTHER, CHART, '--set', `crds.create=false,${set}`);
  const argument = JSON.stringify('--backups={"s3":{"bucket":"all"}}');
  expect(await render('backups.s3.bucket=all')).toContain(argument);
  await expect(render('backups.s3.region=far')).rejects.toThrow('bucket');
});

test("the dashboards are rendered unchanged, with the label that Grafana's sidecar selects", async () => {
  const set = 'crds.create=false,metrics.dashboards.create=true';
  const text = await helm('template', OTHER, CHART, '--set', set);
  const maps = parseAllDocuments(text)
    .map((document) => document.toJS() as ConfigMap | null)
    .filter((object) => object?.metadata.labels?.['grafana_dashboard'] === '1');
  const boards = Object.entries(Object.assign({}, ...maps.map((map) => map?.data)) as object);
  expect(boards).toHaveLength(3);
  for (const [file, board] of boards) {
    expect(board).toBe(readFileSync(join(CHART, 'files', 'dashboards', file), 'utf8'));
  }
});

interface ConfigMap {
  readonly metadata: { readonly labels?: Readonly<Record<string, string>> };
  readonly data?: Readonly<Record<string, string>>;
}
