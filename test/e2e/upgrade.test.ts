/**
 * Upgrades the chart and a cluster from the last release under load, and then rolls the chart back. It builds the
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
import { helm, memoryCluster, Namespace } from './cluster.ts';
import { holdfastImage, PROJECT_FOLDER } from './images.ts';
import { underLoad } from './load.ts';
import { install, RELEASE, SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl, run } from './shell.ts';
import { IS_FULL } from './size.ts';
import { PREVIOUS_RELEASE } from '../released/previous.ts';

const OLD_IMAGE = `holdfast:${PREVIOUS_RELEASE}`;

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
  'a cluster of the last release is upgraded without losing a write, and a rollback does not downgrade it',
  { timeout: 1_500_000 },
  async () => {
    const namespace = await Namespace.create('e2e-upgrade');
    onTestFinished(async () => {
      await install(holdfastImage());
      await namespace.drop();
    });
    const oldChart = await installLastRelease();
    await namespace.apply(memoryCluster('shop', { autoMinorVersionUpgrade: false }));
    await namespace.ready('shop');
    await namespace.settled('shop');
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
    const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });

    const load = { namespace, pod, settings: { HOST: 'shop' } };
    const results = await underLoad(load, 'an upgrade', async () => {
      await install(holdfastImage());
      // The new operator must apply a change to the old members without restarting them.
      await (
        await Change.begin(namespace, 'shop', { parameters: { 'slowlog-max-len': 64 } })
      ).observed();
      await namespace.settled('shop');
      expect(await members('metadata.uid')).toEqual(pods);
      await namespace.kubectl('annotate', 'memorycluster/shop', 'holdfast.dev/apply-now=@1');
      await eventually('every member runs the new image', 480_000, async () => {
        const images = await members('spec.containers[0].image');
        expect(images).toEqual(pods.map(() => holdfastImage()));
        return true;
      });
      await namespace.settled('shop');
    });
    for (const { violations, acknowledged } of results) {
      expect(violations.slice(0, 5)).toEqual([]);
      expect(acknowledged).toBeGreaterThan(100);
    }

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
