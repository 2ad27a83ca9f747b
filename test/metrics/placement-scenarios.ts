/** Lists the rule tests of the alert on the placement of voters. */
import type { Scenario } from './scenario.ts';

const GAUGE = 'operator_memorycluster_shard_concentrated';

export const PLACEMENT_SCENARIOS: readonly Scenario[] = [
  ...['zone', 'node'].map((domain) => ({
    what: `VotersConcentrated: fires while one ${domain} has a majority`,
    series: { [`${GAUGE} ${domain}`]: '0x5 1x90 0x20' },
    fires: { '1h': [], '1h10m': [`HoldfastVotersConcentrated domain=${domain}`], '1h40m': [] },
  })),
  {
    what: 'VotersConcentrated: does not fire while a new cluster spreads',
    series: { [`${GAUGE} zone`]: '1x30 0x60' },
    fires: { '29m': [], '1h10m': [] },
  },
];
