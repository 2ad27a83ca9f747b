import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { excerptOf } from '#management/model/data/reply.ts';
import { hotKeyLines, largeKeyLines } from './key-ranks.ts';
import { NO_STYLES } from './styles.ts';

test('a key name cannot add lines or terminal codes, and an incomplete scan is marked', () => {
  const bytes = utf8('a\x1b[2J\r\n\u009b\u202e');
  const keys = [
    {
      name: excerptOf({ kind: 'bulk', bytes, length: bytes.length }),
      shard: '0001',
      amount: 125_000,
    },
  ];
  const lines = [
    ...hotKeyLines({ byCpu: keys, byNetwork: keys, unread: [] }, NO_STYLES),
    ...largeKeyLines({ keys, measured: 1, isComplete: false, unread: [] }, NO_STYLES),
  ];
  expect(lines.join('')).toMatch(/^[ -~]+$/);
  expect(lines[2]).toMatch(/^12\.50% +0001 +"a\\x1b/);
  expect(lines.at(-1)).toContain('larger ones may exist');
});
