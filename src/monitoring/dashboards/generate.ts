/** Writes the chart's Grafana dashboards. `npm run generate` runs this file. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DASHBOARDS } from './all.ts';
import { renderDashboard } from './render.ts';

const folder = join(import.meta.dirname, '../../../charts/holdfast/files/dashboards');
mkdirSync(folder, { recursive: true });
for (const dashboard of DASHBOARDS) {
  writeFileSync(join(folder, `${dashboard.uid}.json`), renderDashboard(dashboard));
}
