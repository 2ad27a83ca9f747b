/** Writes docs/reference/metrics.md from the metrics table: `node src/node/admin/metrics/generate.ts`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { renderMetrics } from './registry.ts';

const path = join(import.meta.dirname, '../../../../docs/reference/metrics.md');
writeFileSync(path, renderMetrics());
