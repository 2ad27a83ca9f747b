/**
 * Kills the leading operator with SIGKILL at random times while a cluster under load scales from 3 to 5 shards and
 * back. Each change must complete, and no acknowledged write may be lost. Runs only with `E2E_FULL`; `SEED` repeats
 * the kill times of an earlier run.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { Change } from './change.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { underLoad } from './load.ts';
import { holder, kill, setKillable } from './operator-pods.ts';
import { expectShards } from './shape.ts';
import { sleep } from './shell.ts';
import { IS_FULL } from './size.ts';

const KILLS = 20;
/** The maximum time for which an operator leads before it is killed. */
const MAX_LIFE_MS = 3000;

describe.runIf(IS_FULL)('killing the operator', () => {
  const random = new Prng(SEED);
  let namespace: Namespace;
  let kills = 0;

  beforeAll(async () => {
    console.log(`e2e: SEED=${SEED}`);
    await setKillable(true);
    namespace = await Namespace.create('e2e-operator-killed');
    await namespace.apply(memoryCluster('shop', { numShards: 3 }));
    await namespace.ready('shop');
    await namespace.settled('shop');
  });

  afterAll(async () => {
    await setKillable(null);
    await namespace.drop();
  });

  /** Changes the shard count, using at most half of the kills so that both directions get some. */
  async function reshard(numShards: number): Promise<void> {
    const change = await Change.begin(namespace, 'shop', { numShards });
    for (const most = Math.min(KILLS, kills + KILLS / 2); kills < most; kills++) {
      const pod = await eventually(
        'an operator leads',
        90_000,
        async () => (await holder()) || undefined,
      );
      await sleep(random.below(MAX_LIFE_MS));
      if (await change.isApplied()) break;
      const [{ status }] = await Promise.all([namespace.cluster('shop'), kill(pod)]);
      const doing = status.conditions.find(({ type }) => type === 'Reconciling');
      console.log(`e2e: kill ${kills + 1}: ${doing?.message ?? 'no Reconciling condition yet'}`);
    }
    await change.applied();
    await expectShards(namespace, 'shop', numShards);
  }

  test(`${KILLS} times leaves no resharding unfinished`, { timeout: 3_600_000 }, async () => {
    const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });
    const load = { namespace, pod, settings: { HOST: 'shop', PACE_MS: '100' } };
    const isDone = (): boolean => kills === KILLS;
    const results = await underLoad(load, 'operator killed', async () => {
      while (!isDone()) {
        await reshard(5);
        await reshard(3);
      }
    });
    for (const { violations } of results) expect(violations.slice(0, 5)).toEqual([]);
  });
});
