/** Lists the Bloom filter commands. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import { bfAdd, bfInsert, bfMadd, bfReserve } from './add.ts';
import { bfLoadchunk, bfScandump } from './chunks.ts';
import { bfCard, bfExists, bfInfo, bfMexists } from './read.ts';

export const BLOOM_COMMANDS: readonly CommandSpec[] = [
  bfReserve,
  bfAdd,
  bfMadd,
  bfInsert,
  bfExists,
  bfMexists,
  bfCard,
  bfInfo,
  bfScandump,
  bfLoadchunk,
];
