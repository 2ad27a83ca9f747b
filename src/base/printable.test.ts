import { expect, test } from 'vitest';
import { printable, printableLines } from './printable.ts';

test('control characters are escaped and other text is kept', () => {
  expect(printable('\u001b[2J\u009b\u007f\r\n\u202e Grüße 🙂')).toBe(
    String.raw`\u001b[2J\u009b\u007f\u000d\u000a\u202e Grüße 🙂`,
  );
});

test('a line of JSON keeps its value and its line feed', () => {
  const value = { text: '\u001b\u009b\\\u007f\n' };
  const line = printableLines(`${JSON.stringify(value)}\n`);
  expect(line).toMatch(/^[ -~]+\n$/);
  expect(JSON.parse(line)).toEqual(value);
});
