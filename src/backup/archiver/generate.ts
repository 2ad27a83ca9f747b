/** Writes docs/reference/archiver-metrics.md: `npm run generate`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ArchiverMetrics } from './metrics.ts';

const METRICS_PAGE = join(import.meta.dirname, '../../../docs/reference/archiver-metrics.md');

export function renderArchiverMetrics(): string {
  return [
    '# Archiver metrics',
    '',
    '<!-- Written by `npm run generate` from src/backup/archiver/metrics.ts. -->',
    '',
    'A cluster with [point-in-time recovery](../how-to/point-in-time-recovery.md) has an archiver, which serves `/metrics` on port 9121.',
    'Every series has the labels `namespace` and `memorycluster`.',
    '',
    ...new ArchiverMetrics().describe(),
    '',
  ].join('\n');
}

if (import.meta.main) writeFileSync(METRICS_PAGE, renderArchiverMetrics());
