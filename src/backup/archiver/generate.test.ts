import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { METRICS_PAGE, renderMetrics } from './generate.ts';

test('the metrics reference is current; `npm run generate` writes it', () => {
  expect(readFileSync(METRICS_PAGE, 'utf8')).toBe(renderMetrics());
});
