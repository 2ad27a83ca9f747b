/** Lists the JSON commands for the command table. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import {
  jsonArrappend,
  jsonArrindex,
  jsonArrinsert,
  jsonArrlen,
  jsonArrpop,
  jsonArrtrim,
} from './arrays.ts';
import { jsonDebug } from './debug.ts';
import { jsonClear, jsonDel, jsonForget } from './delete.ts';
import { jsonGet, jsonMget } from './get.ts';
import { jsonNumincrby, jsonNummultby, jsonStrappend, jsonStrlen, jsonToggle } from './scalars.ts';
import { jsonMerge, jsonMset, jsonSet } from './set.ts';
import { jsonObjkeys, jsonObjlen, jsonResp, jsonTypeCommand } from './structure.ts';

export const JSON_COMMANDS: readonly CommandSpec[] = [
  jsonArrappend,
  jsonArrindex,
  jsonArrinsert,
  jsonArrlen,
  jsonArrpop,
  jsonArrtrim,
  jsonClear,
  jsonDebug,
  jsonDel,
  jsonForget,
  jsonGet,
  jsonMerge,
  jsonMget,
  jsonMset,
  jsonNumincrby,
  jsonNummultby,
  jsonObjkeys,
  jsonObjlen,
  jsonResp,
  jsonSet,
  jsonStrappend,
  jsonStrlen,
  jsonToggle,
  jsonTypeCommand,
];
