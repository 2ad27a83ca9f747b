import { expect, test } from 'vitest';
import { Arguments } from './arguments.ts';

function wordsOf(args: Arguments): string[] {
  return Array.from({ length: args.count }, (_, i) => args.text(i));
}

test('a copy is unaffected by changes to the original', () => {
  const words = ['BLPOP', '', 'x'.repeat(33), '0'];
  const args = Arguments.of(...words);
  const copy = args.copy();
  args.bytes.fill(0);
  expect(wordsOf(copy)).toEqual(words);
});

test('copying into an earlier copy reuses its buffer if it is large enough and replaces its content', () => {
  const earlier = Arguments.of('BLPOP', 'first', 'second', '0').copy();
  const { bytes } = earlier;
  expect(wordsOf(Arguments.of('BRPOP', 'k', '1').copy(earlier))).toEqual(['BRPOP', 'k', '1']);
  expect(earlier.bytes).toBe(bytes);
  const longer = ['BLPOP', 'y'.repeat(100), '0'];
  expect(wordsOf(Arguments.of(...longer).copy(earlier))).toEqual(longer);
});
