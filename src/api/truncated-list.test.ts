import { expect, test } from 'vitest';
import { truncatedList } from './truncated-list.ts';

test('a short list is not truncated', () => {
  expect(truncatedList([])).toBe('');
  expect(truncatedList(['one'])).toBe('one');
  expect(truncatedList(['one', 'two'], '; ')).toBe('one; two');
});

test('a long list is truncated and ends with the number of omitted items', () => {
  const names = Array.from({ length: 500 }, (_, at) => `shop-${String(at + 1).padStart(4, '0')}`);
  const text = truncatedList(names);
  const [, last, more] = /shop-([0-9]+) and ([0-9]+) more$/.exec(text) ?? [];
  expect(Number(last) + Number(more)).toBe(500);
  expect(text.length).toBeLessThan(650);
});

test('the first item is always included, however long it is', () => {
  expect(truncatedList(['x'.repeat(5000), 'y'])).toBe(`${'x'.repeat(5000)} and 1 more`);
});
