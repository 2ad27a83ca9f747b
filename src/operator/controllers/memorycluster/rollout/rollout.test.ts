import { expect, test } from 'vitest';
import { Looks, PRIMARY, REPLICA } from '#operator/controllers/memorycluster/testing/reconciles.ts';
import { reasonOf } from '#operator/controllers/memorycluster/testing/observations.ts';

test('Reconciling lasts until the last member is ready, and is not set again by a later fault', () => {
  const looks = new Looks().write({ resources: { limits: { memory: '1Gi' } } });
  for (let at = 0; at < 4; at++) looks.look();
  expect(looks.deeds.at(-1)).toBe(`restart-pod ${PRIMARY}-0`);
  looks.look();
  const away = looks.setPod(PRIMARY, { ready: false }).settle();
  expect([away.phase, reasonOf(away, 'Reconciling')]).toEqual(['updating', 'RollingOut']);
  for (const ready of [true, false]) {
    expect(reasonOf(looks.setPod(PRIMARY, { ready }).look().status, 'Reconciling')).toBe('');
  }
});

test('Reconciling lasts until the pod of a replaced member is ready', () => {
  const looks = new Looks().setPod(REPLICA, { ready: false });
  looks.setStatus(REPLICA, { memberId: 'new' }).look();
  const voting = looks.setStatus(REPLICA, { memberId: `id-${REPLICA}` }).settle();
  expect(reasonOf(voting, 'Reconciling')).toBe('ReplacingMember');
  expect(reasonOf(looks.setPod(REPLICA, { ready: true }).settle(), 'Reconciling')).toBe('');
});
