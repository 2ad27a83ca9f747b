import { expect, test } from 'vitest';
import { sorted } from './summary.ts';

test('a disadvantage and an equal advantage get the same factor, in opposite columns', () => {
  const cells = sorted(
    [
      ['writes', 0.5],
      ['reads', 2],
      ['scripts', 0.25],
    ],
    1.1,
  );
  expect(cells).toEqual(['Writes (2.0×), scripts (4.0×)', '', 'Reads (2.0×)']);
});

test('a difference within the noise counts as similar in both directions', () => {
  const comparisons = [
    ['writes', 0.8],
    ['reads', 1.25],
  ] as const;
  expect(sorted(comparisons, 1.3)).toEqual(['', 'Writes, reads', '']);
  expect(sorted(comparisons, 1.2)[1]).toBe('');
});
