/**
 * RDB files, in which data comes from Redis, Valkey, ElastiCache and MemoryDB, and may go there: what is done with
 * whole ones.
 *
 * In: {@link planImport} reads all files of a server or cluster, and says that they are whole, what is in them and what
 * would be left out; then {@link importRdb} makes them one part of a backup. Out: {@link planRdb}, then
 * {@link writeRdb}. {@link readRdb} gives the records of a file to anybody.
 */
import type { RdbContent } from './content.ts';
import { RdbReader, type RdbTarget } from './reader.ts';

export type { ModuleData, RdbContent, RdbDatabase } from './content.ts';
export { type ImportPlan, importRdb, planImport, RDB_LEVEL, type RdbTerms } from './import.ts';
export { planRdb, writeRdb } from './export.ts';
export type { PartSource, RdbPlan, RdbVersion } from './export-plan.ts';
export { RdbCorruptError } from './corrupt-error.ts';
export type { RdbTarget } from './reader.ts';

/**
 * Hands on all records of a file. Rejects with {@link RdbCorruptError}, and with what the taker throws; what was handed
 * on is to be given up then.
 */
export async function readRdb(
  file: AsyncIterable<Uint8Array>,
  target: RdbTarget,
): Promise<RdbContent> {
  const reader = new RdbReader(target);
  for await (const bytes of file) reader.push(bytes);
  return reader.end();
}
