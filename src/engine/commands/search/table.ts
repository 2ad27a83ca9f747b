/** Lists the search commands. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import { ftAliasadd, ftAliasdel, ftAliaslist, ftAliasupdate } from './aliases.ts';
import { ftAlter, ftCreate, ftDropindex, ftList } from './definitions.ts';
import { ftInfo } from './info.ts';
import { ftAggregate, ftExplain, ftExplaincli, ftProfile, ftSearch, ftTagvals } from './queries.ts';

export const SEARCH_COMMANDS: readonly CommandSpec[] = [
  ftAggregate,
  ftAliasadd,
  ftAliasdel,
  ftAliaslist,
  ftAliasupdate,
  ftAlter,
  ftCreate,
  ftDropindex,
  ftExplain,
  ftExplaincli,
  ftInfo,
  ftList,
  ftProfile,
  ftSearch,
  ftTagvals,
];
