/** Lists the search commands. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import { ftAliasadd, ftAliasdel, ftAliaslist, ftAliasupdate } from './aliases.ts';
import { ftConfig } from './config.ts';
import { ftAlter, ftCreate, ftDropindex, ftList } from './definitions.ts';
import { ftDel } from './delete-document.ts';
import { ftDictlist } from './dictionary-list.ts';
import { ftInfo } from './info.ts';
import {
  ftAggregate,
  ftCursor,
  ftExplain,
  ftExplaincli,
  ftGet,
  ftMget,
  ftProfile,
  ftSearch,
  ftSpellcheck,
  ftTagvals,
} from './queries.ts';
import { ftSugadd, ftSugdel, ftSugget, ftSuglen } from './suggestions.ts';
import { ftDictadd, ftDictdel, ftDictdump, ftSyndump, ftSynupdate } from './word-lists.ts';

export const SEARCH_COMMANDS: readonly CommandSpec[] = [
  ftAggregate,
  ftAliasadd,
  ftAliasdel,
  ftAliaslist,
  ftAliasupdate,
  ftAlter,
  ftConfig,
  ftCreate,
  ftCursor,
  ftDel,
  ftDictadd,
  ftDictdel,
  ftDictdump,
  ftDictlist,
  ftDropindex,
  ftExplain,
  ftExplaincli,
  ftGet,
  ftInfo,
  ftList,
  ftMget,
  ftProfile,
  ftSearch,
  ftSpellcheck,
  ftSugadd,
  ftSugdel,
  ftSugget,
  ftSuglen,
  ftSyndump,
  ftSynupdate,
  ftTagvals,
];
