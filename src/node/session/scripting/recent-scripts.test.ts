import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { RecentScripts } from './recent-scripts.ts';

test('a cached value is found only by identical bytes, at any offset', () => {
  const recent = new RecentScripts<number>();
  const texts = Array.from({ length: 2000 }, (_, i) =>
    `return ${i % 7 === 0 ? '' : i}`.slice(i % 3),
  );
  const known = new Map<string, number>();
  let found = 0;
  for (const [i, text] of texts.entries()) {
    const padded = utf8(`--${text}--`);
    const value = recent.find(padded, 2, padded.length - 2);
    expect([null, known.get(text)]).toContain(value);
    recent.remember(utf8(text), i);
    known.set(text, i);
    expect(recent.find(padded, 2, padded.length - 2)).toBe(i);
    expect(recent.find(padded, 1, padded.length - 2)).toBe(null);
    if (value !== null) found++;
  }
  expect(found).toBeGreaterThan(200);
  recent.clear();
  expect(recent.find(utf8(texts[0]), 0, texts[0].length)).toBe(null);
});
