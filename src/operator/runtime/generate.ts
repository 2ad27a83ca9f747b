/** Writes docs/reference/operator-metrics.md from the operator's metrics table: `npm run generate`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { renderMetrics } from './metrics.ts';

const path = join(import.meta.dirname, '../../../docs/reference/operator-metrics.md');
writeFileSync(path, renderMetrics());
