import { expect, test } from 'vitest';
import type { Action } from './actions.ts';
import { needsOf } from './dependencies.ts';
import { plan } from './plan.ts';
import { NOW, serving } from './testing/observations.ts';

const { context } = plan(serving(), NOW);

function change(change: 'add-learner' | 'promote' | 'remove'): Action {
  const member = 'shop-0001-001';
  return { type: 'change-membership', member, change, memberId: 'new', configIndex: 7, term: 4 };
}

test('a learner is promoted only after the disruption budget has been raised', () => {
  if (context === null) throw new Error('the spec cannot be read');
  const budget = { object: 'PodDisruptionBudget/shop-0001', state: 'written' };
  expect(needsOf(change('promote'), context)).toEqual([budget]);
  expect(needsOf(change('add-learner'), context)).toEqual([]);
  expect(needsOf(change('remove'), context)).toEqual([]);
});
