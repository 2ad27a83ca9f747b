import { expect, test } from 'vitest';
import { logText } from '#cli/format/log.ts';
import { NO_STYLES } from '#cli/format/styles.ts';
import { logLine } from '#management/model/log.ts';
import { printableLog } from './printable-log.ts';

const ATTACK = '\u001b]0;title\u0007\u009b2J\r\nforged';
const show = (raw: string): string => logText(printableLog(logLine(raw, 'm', '')), NO_STYLES);

test.each([
  JSON.stringify({ level: 30, msg: ATTACK }),
  JSON.stringify({ level: 30, text: ATTACK }),
  JSON.stringify({ level: 30, keys: [{ [ATTACK]: ATTACK }] }),
  ATTACK,
])('no control character of %j is shown', (raw) => {
  expect(show(raw)).toMatch(/^[ -~]*u001b[ -~]*forged[ -~]*$/);
});

test('a stack trace keeps its lines', () => {
  const stack = 'Error: \u001b\n    at f';
  expect(show(JSON.stringify({ level: 60, stack }))).toContain('\nError: \\u001b\n    at f');
});
