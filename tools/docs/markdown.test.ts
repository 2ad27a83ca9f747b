import { expect, test } from 'vitest';
import { code, escaped, linkTo, table } from './markdown.ts';

test.each([
  ['on ~* +@all', 'on \\~\\* +@all'],
  ['removed-<memberId>', 'removed-\\<memberId>'],
  ['[a](b) \\ &lt; & $1', '\\[a\\](b) \\\\ \\&lt; & \\$1'],
  ['AWS_SESSION_TOKEN and _this_', 'AWS_SESSION_TOKEN and \\_this\\_'],
  ['`<a> *` stays code, but ` is escaped', '`<a> *` stays code, but \\` is escaped'],
])('%s is escaped', (text, markdown) => {
  expect(escaped(text)).toBe(markdown);
});

test('code that contains backticks gets a longer fence', () => {
  expect([code('a'), code('`a`')]).toEqual(['`a`', '`` `a` ``']);
});

test('pipes and line breaks do not end a cell', () => {
  const markdown = table(['A', 'B'], [[code('NX | XX'), 'one\n two']]);
  expect(markdown).toBe('| A | B |\n|---|---|\n| `NX \\| XX` | one two |');
});

test("a link uses GitHub's anchor for the heading", () => {
  expect(linkTo('Pub/Sub commands')).toBe('[Pub/Sub commands](#pubsub-commands)');
});
