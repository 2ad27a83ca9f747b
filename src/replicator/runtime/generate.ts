/** Writes docs/reference/replicator-metrics.md: `npm run generate`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { replicatorMetrics } from './metrics.ts';

const METRICS_PAGE = join(import.meta.dirname, '../../../docs/reference/replicator-metrics.md');

export function renderReplicatorMetrics(): string {
  return [
    '# Replicator metrics',
    '',
    '<!-- Written by `npm run generate` from src/replicator/runtime/metrics.ts. -->',
    '',
    'A cluster that follows another database has a replicator, which serves `/metrics` on port 9121.',
    'Every series has the labels `namespace` and `memorycluster`.',
    '',
    ...replicatorMetrics().describe(),
    '',
  ].join('\n');
}

if (import.meta.main) writeFileSync(METRICS_PAGE, renderReplicatorMetrics());
