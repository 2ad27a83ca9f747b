/**
 * The entry point for importing and exporting RDB files, the dump format of Redis, Valkey, ElastiCache and MemoryDB.
 *
 * Import: {@link planImport} validates all files of a server or cluster and reports their content and what would be
 * skipped. Then {@link importRdb} converts them into one backup part. Export: call {@link planRdb}, then
 * {@link writeRdb}. {@link readRdb} passes the records of a file to any visitor.
 */
import type { RdbContent } from './content.ts';
import { RdbReader, type RdbTarget } from './reader.ts';

export type { ModuleData, RdbContent, RdbDatabase } from './content.ts';
export {
  type ImportPlan,
  importRdb,
  planImport,
  type RdbImportOptions as RdbTerms,
} from './import.ts';
export { planRdb, writeRdb } from './export.ts';
export type { PartSource, RdbPlan, RdbVersion } from './export-plan.ts';
export { RdbCorruptError } from './corrupt-error.ts';
export type { RdbTarget } from './reader.ts';

/**
 * Passes all records of a file to the target's visitor. Rejects with {@link RdbCorruptError} or with the visitor's
 * error. The caller must then discard the records that it has received.
 */
export async function readRdb(
  file: AsyncIterable<Uint8Array>,
  target: RdbTarget,
): Promise<RdbContent> {
  const reader = new RdbReader(target);
  for await (const bytes of file) reader.push(bytes);
  return reader.end();
}
