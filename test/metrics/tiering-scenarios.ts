/** Lists the rule tests of the alerts about data tiering. */
import type { Scenario } from './scenario.ts';

const LABELS = '{"shard":"0001","member":"shop-0001-001"}';
const TOO_LARGE = 'HoldfastWorkingSetTooLarge shard=0001';
const FULL = 'HoldfastTierFull shard=0001 member=shop-0001-001';
const LIMIT = { [`tier_resident_limit_bytes ${LABELS}`]: '1000x40' };

function traffic(loads: string, commands: string): Scenario['series'] {
  return { [`tier_loads_total ${LABELS}`]: loads, [`commands_total ${LABELS}`]: commands };
}

export const TIERING_SCENARIOS: readonly Scenario[] = [
  {
    what: 'WorkingSetTooLarge: fires while half of the commands load a value',
    series: traffic('0+30000x40 1200000x20', '0+60000x60'),
    fires: { '25m': [], '38m': [TOO_LARGE], '50m': [] },
  },
  {
    what: 'WorkingSetTooLarge: stays silent if a twentieth of the commands load a value',
    series: traffic('0+30000x40', '0+600000x40'),
    fires: { '38m': [] },
  },
  {
    what: 'WorkingSetTooLarge: stays silent if an almost idle shard reads only cold values',
    series: traffic('0+600x40', '0+600x40'),
    fires: { '38m': [] },
  },
  {
    what: 'TierFull: fires until the tier has space, but not for a brief shortage',
    series: { [`tier_full ${LABELS}`]: '1x3 0x3 1x14 0x5' },
    fires: { '12m': [], '20m': [FULL], '25m': [] },
  },
  {
    what: 'TierFull: fires if the data that cannot spill nears the resident limit',
    series: { ...LIMIT, [`tier_ineligible_bytes ${LABELS}`]: '790x14 810x20' },
    fires: { '14m': [], '30m': [FULL] },
  },
  {
    what: 'TierFull: stays silent if a cache evicts the data that cannot spill',
    series: {
      ...LIMIT,
      [`tier_ineligible_bytes ${LABELS}`]: '990x20',
      'eviction_enabled 001': '1x20',
    },
    fires: { '15m': [] },
  },
];
