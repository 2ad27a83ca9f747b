/**
 * Deletes a member's volume claim and pod under load. The member must rejoin with a new `memberId` without manual
 * action. Every acknowledged key must survive, even after both data members have been replaced.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { driver } from './choose-driver.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace, secret } from './cluster.ts';
import { underLoad } from './load.ts';

const cluster = driver();
let namespace: Namespace;
let pod: ClientPod;

beforeAll(async () => {
  const nodes = await cluster.nodes();
  namespace = await Namespace.create('e2e-volume-loss');
  // Enable encryption at rest, so that a replacement disk also needs the key.
  const key = `first ${'7e'.repeat(32)}`;
  const storage = { encryption: { secretName: 'disk-key' } };
  await namespace.apply(
    secret('disk-key', { key }),
    memoryCluster('shop', { numReplicasPerShard: 1, storage }),
  );
  await namespace.ready('shop');
  await namespace.settled('shop');
  pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca', node: nodes[0].name });
});

afterAll(async () => {
  await namespace.drop();
});

interface Seat {
  readonly name: string;
  readonly memberId: string;
}

async function seats(): Promise<{ readonly primary: Seat; readonly replica: Seat }> {
  const { status } = await namespace.cluster('shop');
  const [{ primary, members }] = status.shards;
  const seat = (test: (name: string) => boolean): Seat => {
    const { name, memberId } = members.find((m) => m.kind === 'data' && test(m.name)) ?? members[0];
    return { name, memberId: memberId ?? '' };
  };
  return { primary: seat((name) => name === primary), replica: seat((name) => name !== primary) };
}

/** Deletes the member's claim, which simulates losing a machine with its disk. */
function deleteClaim(name: string): Promise<string> {
  return namespace.kubectl('delete', 'pvc', `${name}-1`, '--wait=false');
}

/** Overwrites a part of the header of the first log segment. */
function corruptLog(name: string): Promise<string> {
  const segment = '$(find /data -name "segment-*" | sort | head -n 1)';
  const script = `printf damaged | dd of="${segment}" bs=1 seek=40 conv=notrunc`;
  return namespace.kubectl('exec', `${name}-0`, '--', 'sh', '-c', script);
}

/** Damages the member's data and deletes its pod. Resolves when the member is a voter again. */
async function lose({ name, memberId }: Seat, harm = deleteClaim): Promise<void> {
  const startedMs = performance.now();
  await harm(name);
  const pods = ['delete', 'pod', `${name}-0`, '--grace-period=0', '--force', '--wait=false'];
  await namespace.kubectl(...pods);
  await eventually(`${name} is a new member`, 300_000, async () => {
    const { status } = await namespace.cluster('shop');
    const [{ members, state }] = status.shards;
    const now = members.find((member) => member.name === name);
    const voters = members.filter(({ voter }) => voter).length;
    const done = now?.memberId !== memberId && now?.voter === true && state === 'available';
    const settled = !status.conditions.some(({ type }) => type === 'Reconciling');
    if (done && settled && voters === 3) return true;
    throw new Error(JSON.stringify({ state, members, conditions: status.conditions }));
  });
  console.log(`e2e: ${name} votes ${Math.round(performance.now() - startedMs)} ms after its loss`);
}

test('the volume of a replica, then of the primary, is lost under load', async () => {
  const load = { namespace, pod, settings: { HOST: 'shop' } };
  for (const which of ['replica', 'primary'] as const) {
    const seat = (await seats())[which];
    const results = await underLoad(load, `volume of the ${which}`, () => lose(seat));
    for (const { violations, acknowledged } of results) {
      expect(violations.slice(0, 5)).toEqual([]);
      expect(acknowledged).toBeGreaterThan(100);
    }
  }
  await namespace.settled('shop');
  await namespace.waitForEvents('MemoryCluster', 'shop', 'MemberReplaced');
  const [budget] = await namespace.list('pdb');
  expect(budget.spec).toMatchObject({ minAvailable: 2 });
});

test('a member with a corrupt log is rebuilt, and its data is archived', async () => {
  const { replica } = await seats();
  await lose(replica, corruptLog);
  await namespace.waitForEvents('MemoryCluster', 'shop', 'DataDamaged');
  const files = await namespace.kubectl('exec', `${replica.name}-0`, '--', 'find', '/data');
  expect(files).toMatch(new RegExp(`removed-${replica.memberId}/log/segment-`));
});
