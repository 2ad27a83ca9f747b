/** Lists the Grafana dashboards that the chart installs. */
import { CLUSTER_DASHBOARD } from './cluster.ts';
import type { Dashboard } from './dashboard.ts';
import { OPERATOR } from './operator.ts';
import { OVERVIEW } from './overview.ts';

export const DASHBOARDS: readonly Dashboard[] = [OVERVIEW, CLUSTER_DASHBOARD, OPERATOR];
