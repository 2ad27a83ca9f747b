/** Renders the chart without Kubernetes, as GitOps tools, parent charts and a release do. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { parseAllDocuments, stringify } from 'yaml';
import { TEST_AUDIENCE } from '#operator/controllers/memorycluster/security/token-keys.ts';
import { packageChart } from '../../tools/release/manifests.ts';
import { ROOT } from '../../tools/release/run.ts';
import { readVersion } from '../../tools/release/version.ts';

const CHART = join(ROOT, 'charts/holdfast');
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-chart-test-'));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

interface Rendered {
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
}

/** Returns the objects of the release `shop`. Duplicate keys are errors, as they are for kustomize. */
function render(chart: string, ...args: string[]): Rendered[] {
  const text = execFileSync('helm', ['template', 'shop', chart, ...args], {
    encoding: 'utf8',
    stdio: 'pipe',
  });
  const documents = parseAllDocuments(text);
  expect(documents.flatMap(({ errors }) => errors)).toEqual([]);
  return documents.flatMap((document) => (document.toJS() as Rendered | null) ?? []);
}

const deploymentIn = (objects: readonly Rendered[]): Rendered | undefined =>
  objects.find(({ kind }) => kind === 'Deployment');

describe.skipIf(spawnSync('helm', ['version']).status !== 0)('the chart', () => {
  test('passes the tables of subnets and security groups to the operator, and renders without them', () => {
    const deployment = (values: string): string =>
      JSON.stringify(deploymentIn(render(CHART, `--set=crds.create=false,${values}`)));
    expect(deployment('subnets.subnet-1=a,securityGroups.sg-1[0].ipBlock.cidr=10.0.0.0/8')).toMatch(
      /--subnets=.*subnet-1.*--security-groups=.*sg-1/,
    );
    expect(deployment('subnets=null,securityGroups=null')).not.toMatch(
      /--subnets|--security-groups/,
    );
  });

  test.each([
    ['resources.limits.memory=256Mi', 160],
    ['resources.limits.memory=1.5Gi', 960],
    ['resources.limits.memory=1G', 596],
    ['resources.limits.memory=1073741824', 640],
    ['resources.limits=null', 2048],
    ['resources=null', 2048],
  ])("with %s, limits the operator's heap to %d MiB", (value, mib) => {
    const deployment = deploymentIn(render(CHART, `--set=crds.create=false,${value}`));
    expect(JSON.stringify(deployment)).toContain(`"--max-old-space-size=${mib}"`);
  });

  test('gives the operator a test token, the overrides for token keys, and egress to an issuer', () => {
    const deployment = (...args: string[]): string =>
      JSON.stringify(deploymentIn(render(CHART, '--set=crds.create=false', ...args)));
    expect(deployment()).toContain(`"audience":"${TEST_AUDIENCE}"`);
    expect(deployment()).not.toContain('--token-');
    expect(deployment('--set=tokenLogin=null')).not.toContain('--token-');
    const values = { issuer: 'a', jwksUrl: 'https://a.test/keys', jwks: { keys: [] } };
    expect(deployment(`--set-json=tokenLogin=${JSON.stringify(values)}`)).toContain(
      JSON.stringify([
        '--token-issuer=a',
        '--token-jwks-url=https://a.test/keys',
        '--token-jwks={"keys":[]}',
      ]).slice(1, -1),
    );
    expect(() => deployment('--set=tokenLogin.jwksUrl=http://a.test')).toThrow('jwksUrl');
    expect(
      render(CHART, '--set=networkPolicy.create=true').find(({ kind }) => kind === 'NetworkPolicy'),
    ).toHaveProperty(
      'spec.egress',
      expect.arrayContaining([{ ports: expect.arrayContaining([{ port: 443 }]) }]),
    );
  });

  test('renders the objects of every namespace in its values, because it cannot look them up', () => {
    const objects = render(
      CHART,
      '--set=gateway.enabled=true,watchNamespaces={watched,calling}',
      '--set=gateway.callers[0].namespace=calling,gateway.callers[0].serviceAccount=a',
    );
    const kindsIn = (namespace: string): string =>
      objects
        .flatMap(({ kind, metadata }) => (metadata.namespace === namespace ? kind : []))
        .toSorted()
        .join(' ');
    expect(kindsIn('watched')).toBe('Role RoleBinding');
    expect(kindsIn('calling')).toBe('ConfigMap Role Role RoleBinding RoleBinding');
  });

  test('applies the settings for Jobs to the pod of its test', () => {
    const objects = render(
      CHART,
      '--api-versions=batch/v1/Job',
      '--set-string=jobs.podLabels.mesh=off,jobs.podAnnotations.inject=false',
      '--set=jobs.resources.limits.cpu=200m',
    );
    expect(objects.find(({ kind }) => kind === 'Job')).toMatchObject({
      spec: {
        template: {
          metadata: {
            labels: { mesh: 'off', 'app.kubernetes.io/name': 'holdfast-smoke' },
            annotations: { inject: 'false' },
          },
          spec: { containers: [{ resources: { limits: { cpu: '200m', memory: '128Mi' } } }] },
        },
      },
    });
  });

  test('keeps namespaces such as 123 and true as strings', () => {
    const args = ['--api-versions=batch/v1/Job', '--namespace=true'];
    const objects = render(CHART, ...args, '--set-json=watchNamespaces=["123"]');
    const namespaces = JSON.stringify(objects).match(/"namespace":[^{,}]+/g);
    expect(new Set(namespaces)).toEqual(new Set(['"namespace":"true"', '"namespace":"123"']));
  });

  test('renders its test only when Helm knows the kinds of a cluster', () => {
    const hooks = (objects: Rendered[]): Rendered[] =>
      objects.filter(({ metadata }) => metadata.annotations?.['helm.sh/hook'] !== undefined);
    expect(hooks(render(CHART))).toEqual([]);
    expect(hooks(render(CHART, '--api-versions=batch/v1/Job')).map(({ kind }) => kind)).toContain(
      'Job',
    );
  });

  test.each([
    ['logLevel=info', 'shop'],
    ['nameOverride=holdfast', 'shop-holdfast'],
    ['nameOverride=shop', 'shop'],
    ['nameOverride=holdfast,fullnameOverride=database', 'database'],
  ])('with %s names its objects %s', (values, name) => {
    const objects = render(CHART, `--set=crds.create=false,${values}`);
    expect(deploymentIn(objects)?.metadata.name).toBe(name);
    expect(objects.filter(({ metadata }) => !metadata.name.includes(name))).toEqual([]);
  });

  test('pins the images of the operator and the members by digest, and refuses a malformed one', () => {
    const digest = `sha256:${'ab'.repeat(32)}`;
    const text = JSON.stringify(
      deploymentIn(render(CHART, `--set=image.tag=v,image.digest=${digest}`)),
    );
    expect(text).toContain(`"image":"holdfast:v@${digest}"`);
    expect(text).toContain(`"--image=holdfast:v@${digest}"`);
    expect(() => render(CHART, '--set=image.digest=abab')).toThrow('digest');
  });

  test('labels every object with commonLabels, which cannot replace its own labels', () => {
    const values = 'commonLabels.team=a,podLabels.team=a,commonLabels.app\\.kubernetes\\.io/name=x';
    for (const { metadata } of render(CHART, `--set=${values},metrics.dashboards.create=true`)) {
      expect(metadata.labels).toMatchObject({
        team: 'a',
        'app.kubernetes.io/name': 'holdfast-operator',
      });
    }
  });

  test('has a gateway only on request, and renders it reproducibly with given Secrets', () => {
    expect(JSON.stringify(render(CHART, '--set=crds.create=false,gateway=null'))).not.toContain(
      'gateway',
    );
    const values = [
      `--values=${join(ROOT, 'examples/aws/values.yaml')}`,
      '--set=crds.create=false,networkPolicy.create=true,gateway.tlsSecretName=a,gateway.sessionSecretName=b',
    ];
    const objects = render(CHART, ...values);
    expect(render(CHART, ...values)).toEqual(objects);
    expect(
      objects.find(({ kind, metadata }) => kind === 'Role' && metadata.name.endsWith('-gateway')),
    ).toMatchObject({
      metadata: { namespace: 'shop' },
      rules: [{ resourceNames: ['deployer'], verbs: ['impersonate'] }],
    });
    expect(() => render(CHART, ...values, '--set=watchNamespaces={other}')).toThrow(
      'not in watchNamespaces',
    );
  });

  test('works as an optional subchart, also with a version that has build metadata', () => {
    const version = `${readVersion(ROOT)}+0123abc`;
    const subchart = join(folder, 'charts/holdfast');
    cpSync(CHART, subchart, { recursive: true });
    const definition = readFileSync(join(subchart, 'Chart.yaml'), 'utf8');
    writeFileSync(
      join(subchart, 'Chart.yaml'),
      definition.replace(/^version: .*/m, `version: ${version}`),
    );
    const dependencies = [{ name: 'holdfast', version, condition: 'holdfast.enabled' }];
    const parent = { apiVersion: 'v2', name: 'parent', version: '1.0.0', dependencies };
    writeFileSync(join(folder, 'Chart.yaml'), stringify(parent));
    const objects = render(folder, '--set=holdfast.enabled=true,global.anything=1');
    expect(deploymentIn(objects)?.metadata.labels['helm.sh/chart']).toBe(
      `holdfast-${version.replace('+', '_')}`,
    );
    expect(render(folder, '--set=holdfast.enabled=false')).toEqual([]);
  });

  test("is packaged with the release's image as its default", () => {
    const version = readVersion(ROOT);
    packageChart('example.test/holdfast', folder);
    const objects = render(join(folder, `holdfast-${version}.tgz`));
    expect(JSON.stringify(deploymentIn(objects))).toContain(`example.test/holdfast:${version}`);
  });
});

test('a release is refused if the chart and the package have different versions', () => {
  mkdirSync(join(folder, 'charts/holdfast'), { recursive: true });
  for (const name of ['package.json', 'package-lock.json']) {
    writeFileSync(join(folder, name), '{"version": "1.2.3"}');
  }
  writeFileSync(join(folder, 'charts/holdfast/Chart.yaml'), 'version: 1.2.3\nappVersion: 1.2.2');
  expect(() => readVersion(folder)).toThrow('appVersion in charts/holdfast/Chart.yaml is 1.2.2');
});
