import { expect, test } from 'vitest';
import { countIn } from './leaders.ts';

test('promotions to primary are counted from log lines', () => {
  const line = (state: string): string =>
    `{"level":30,"member":"bench-0001-001","state":"${state}","term":3,"msg":"state changed"}`;
  expect(countIn([line('pending'), line('primary'), '', line('replica')].join('\n'))).toBe(1);
  expect(countIn('')).toBe(0);
});
