import { expect, test } from 'vitest';
import { advertisedPrimaryOf } from './advertised-primary.ts';

const CANDIDATES = ['a', 'b', 'c'];

test.each([
  { why: 'itself during an election', last: 'a', self: 'b', electing: true, expected: 'b' },
  {
    why: 'the last primary after a long election',
    last: 'a',
    self: 'b',
    electing: false,
    expected: 'a',
  },
  {
    why: 'another member if it was the last primary',
    last: 'a',
    self: 'a',
    electing: false,
    expected: 'b',
  },
  {
    why: 'another member if there was no primary yet',
    last: '',
    self: 'a',
    electing: false,
    expected: 'b',
  },
  {
    why: 'another member if the last primary was removed',
    last: 'x',
    self: 'b',
    electing: false,
    expected: 'a',
  },
  { why: 'a voter if it is a learner', last: 'a', self: 'x', electing: true, expected: 'a' },
])('without a primary, a member advertises $why', ({ last, self, electing, expected }) => {
  expect(advertisedPrimaryOf(CANDIDATES, last, self, electing)).toBe(expected);
});

test('the only candidate advertises itself', () => {
  expect(advertisedPrimaryOf(['a'], 'a', 'a', false)).toBe('a');
  expect(advertisedPrimaryOf([], 'a', 'a', true)).toBe('');
});
