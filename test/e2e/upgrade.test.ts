/**
 * Upgrades the chart, an open cluster and one with users from the last release under load, and then rolls the chart back. It builds the
 * release's image from the Git history, which takes minutes, so it runs only with E2E_FULL=1.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { Change } from './change.ts';
import { driver } from './choose-driver.ts';
import { ClientPod } from './client-pod.ts';
import { acl, helm, memoryCluster, Namespace, secret, user } from './cluster.ts';
import { holdfastImage, PROJECT_FOLDER } from './images.ts';
import { type Load, underLoad } from './load.ts';
import { withNewConnections } from './new-connections.ts';
import { install, RELEASE, SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl, run } from './shell.ts';
import { IS_FULL } from './size.ts';
import { PREVIOUS_RELEASE } from '../released/previous.ts';

const OLD_IMAGE = `holdfast:${PREVIOUS_RELEASE}`;

const PINNED = { autoMinorVersionUpgrade: false };
const NAMES = ['shop', 'staff'];
const PASSWORD = 'the-password-of-the-user-app';
const OPEN = memoryCluster('shop', { ...PINNED, aclName: undefined });
const STAFF = memoryCluster('staff', { ...PINNED, aclName: 'apps' });
const USERS = [
  secret('app', { password: PASSWORD }),
  user('app', 'on ~* &* +@all', ['app']),
  acl('apps', ['app']),
];
const ACCESS = 'jsonpath={range .items[*]}{.status.acl.name} {.status.reachableFrom}{"\\n"}{end}';

/** Runs `change` while clients of each cluster write, and others log in again and again. */
async function withClients(loads: readonly Load[], change: () => Promise<void>): Promise<void> {
  const [load, ...others] = loads;
  if (loads.length === 0) {
    await change();
    return;
  }
  const { HOST } = load.settings;
  const logins = { ...load, settings: { ...load.settings, HOSTS: HOST, PAUSE_MS: '250' } };
  const results = await underLoad(load, `an upgrade of ${HOST}`, async () => {
    const errors = await withNewConnections(logins, 'once', () => withClients(others, change));
    expect(errors.filter((error) => /NOAUTH|WRONGPASS|NOPERM|LOADING/.test(error))).toEqual([]);
  });
  for (const { violations, acknowledged } of results) {
    expect(violations.slice(0, 5)).toEqual([]);
    expect(acknowledged).toBeGreaterThan(100);
  }
}

/** Replaces the installed chart with that of the last release, and returns that chart's folder. */
async function installLastRelease(): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-release-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const archive = join(folder, 'source.tar');
  await run('git', ['-C', PROJECT_FOLDER, 'archive', '--output', archive, PREVIOUS_RELEASE]);
  await run('tar', ['-xf', archive, '-C', folder]);
  // The operator recognizes a downgrade by the version, which this checkout shares with the release until it is raised.
  const manifest = join(folder, 'package.json');
  writeFileSync(
    manifest,
    readFileSync(manifest, 'utf8').replace(/"version": "[\d.]+/, '$&-previous'),
  );
  await driver().buildAndLoadImage(OLD_IMAGE, folder);
  await helm('uninstall', RELEASE, '--namespace', SYSTEM_NAMESPACE, '--wait');
  const chart = join(folder, 'charts/holdfast');
  await install(OLD_IMAGE, chart);
  return chart;
}

/** Resolves when no newer operator is left, because a terminating one can still be the leader. */
async function rollBack(chart: string): Promise<void> {
  await install(OLD_IMAGE, chart);
  const operators = ['-n', SYSTEM_NAMESPACE, '-l', 'app.kubernetes.io/name=holdfast-operator'];
  const path = 'jsonpath={.items[*].spec.containers[0].image}';
  await eventually('only operators of the last release run', 120_000, async () => {
    const images = (await kubectl(['get', 'pods', ...operators, '-o', path])).split(' ');
    expect([...new Set(images)]).toEqual([OLD_IMAGE]);
    return true;
  });
}

test.runIf(IS_FULL)(
  'clusters of the last release keep their writes and their access in an upgrade, and a rollback does not downgrade them',
  { timeout: 1_500_000 },
  async () => {
    const namespace = await Namespace.create('e2e-upgrade');
    onTestFinished(async () => {
      await install(holdfastImage());
      await namespace.drop();
    });
    const oldChart = await installLastRelease();
    await namespace.apply(...USERS, OPEN, STAFF);
    for (const name of NAMES) {
      await namespace.ready(name);
      await namespace.settled(name);
    }
    const members = async (path: string): Promise<string[]> => {
      const words = [
        'get',
        'pods',
        '-l',
        'holdfast.dev/member',
        '-o',
        `jsonpath={.items[*].${path}}`,
      ];
      return (await namespace.kubectl(...words)).split(' ');
    };
    const pods = await members('metadata.uid');
    const loads = await Promise.all(
      NAMES.map(async (name) => ({
        namespace,
        pod: await ClientPod.start(namespace, {
          name: `client-${name}`,
          caConfigMap: `${name}-ca`,
        }),
        settings: { HOST: name, ...(name === 'staff' && { REDIS_USER: 'app', PASSWORD }) },
      })),
    );

    await withClients(loads, async () => {
      await install(holdfastImage());
      // The new operator must apply a change to the old members without restarting them.
      await (
        await Change.begin(namespace, 'shop', { parameters: { 'slowlog-max-len': 64 } })
      ).observed();
      await namespace.settled('shop');
      expect(await members('metadata.uid')).toEqual(pods);
      await namespace.apply(...USERS, OPEN, STAFF);
      await namespace.kubectl('annotate', 'memoryclusters', ...NAMES, 'holdfast.dev/apply-now=@1');
      await eventually('every member runs the new image', 480_000, async () => {
        const images = await members('spec.containers[0].image');
        expect(images).toEqual(pods.map(() => holdfastImage()));
        return true;
      });
      // Unlike an apply, a replacement also removes the default that the last release stored.
      await kubectl(['-n', namespace.name, 'replace', '-f', '-'], { input: JSON.stringify(OPEN) });
      await namespace.apply(memoryCluster('staff', { ...PINNED, aclName: undefined }));
      for (const name of NAMES) await namespace.settled(name);
    });
    const access = await namespace.kubectl('get', 'memoryclusters', ...NAMES, '-o', ACCESS);
    expect(access).toMatch(/^open-access namespace e2e-upgrade, .*\napps anywhere\n$/);
    await namespace.apply(memoryCluster('shop', PINNED), STAFF);

    const upgraded = await members('metadata.uid');
    await rollBack(oldChart);
    const applyNow = ['memorycluster/shop', 'holdfast.dev/apply-now=@2', '--overwrite'];
    await namespace.kubectl('annotate', ...applyNow);
    const command = await eventually('apply-now has ended', 120_000, async () =>
      (await namespace.cluster('shop')).status.commands.find(({ token }) => token === '2'),
    );
    expect(command.result).toBe('NothingToApply');
    await namespace.settled('shop');
    expect(await members('metadata.uid')).toEqual(upgraded);
  },
);
