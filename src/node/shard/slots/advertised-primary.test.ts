import { expect, test } from 'vitest';
import { standInOf } from './advertised-primary.ts';

const CANDIDATES = ['a', 'b', 'c'];

test.each([
  { why: 'itself during an election', last: 'a', self: 'b', electing: true, standIn: 'b' },
  {
    why: 'the last primary after a long election',
    last: 'a',
    self: 'b',
    electing: false,
    standIn: 'a',
  },
  {
    why: 'another member if it was the last primary',
    last: 'a',
    self: 'a',
    electing: false,
    standIn: 'b',
  },
  {
    why: 'another member if there was no primary yet',
    last: '',
    self: 'a',
    electing: false,
    standIn: 'b',
  },
  {
    why: 'another member if the last primary was removed',
    last: 'x',
    self: 'b',
    electing: false,
    standIn: 'a',
  },
  { why: 'a voter if it is a learner', last: 'a', self: 'x', electing: true, standIn: 'a' },
])('without a primary, a member advertises $why', ({ last, self, electing, standIn }) => {
  expect(standInOf(CANDIDATES, last, self, electing)).toBe(standIn);
});

test('the only candidate advertises itself', () => {
  expect(standInOf(['a'], 'a', 'a', false)).toBe('a');
  expect(standInOf([], 'a', 'a', true)).toBe('');
});
