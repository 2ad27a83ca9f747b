import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { seeds } from '#base/testing/seeds.ts';
import { Hazards } from './hazards.ts';

test('W2: a hazard lasts until its batch is committed, regardless of other hazards', () => {
  for (const seed of seeds(3)) {
    const random = new Prng(seed);
    const hazards = new Hazards();
    const model = new Map<number, number>();
    let all = 0;
    let open = 1;
    let committed = 0;
    for (let step = 0; step < 40_000; step++) {
      const hash = random.below(20_000);
      if (random.chance(0.001)) hazards.raiseAll((all = open));
      else if (random.chance(0.6)) {
        hazards.raise(hash, open);
        model.set(hash, open);
      }
      if (random.chance(0.02)) open++;
      if (random.chance(0.02) && committed < open - 1) {
        committed += 1 + random.below(open - 1 - committed);
        hazards.committed(committed);
      }
      const probe = random.below(20_000);
      const raised = Math.max(model.get(probe) ?? 0, all);
      expect(hazards.ofKey(probe)).toBe(raised > committed ? raised : 0);
    }
  }
});

test('W2: a slot hazard ends when its batch is committed', () => {
  const hazards = new Hazards();
  hazards.raiseSlot(7, 3);
  expect([hazards.anySlot, hazards.ofSlot(7), hazards.ofSlot(8)]).toEqual([true, 3, 0]);
  hazards.committed(2);
  expect(hazards.ofSlot(7)).toBe(3);
  hazards.committed(3);
  expect([hazards.anySlot, hazards.ofSlot(7)]).toEqual([false, 0]);
});

test('raising a hazard in a committed batch violates an invariant', () => {
  const hazards = new Hazards();
  hazards.committed(5);
  expect(() => hazards.raise(1, 5)).toThrow('invariant');
});
