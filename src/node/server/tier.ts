/** Creates the tier of a data member that has a resident limit. */
import { join } from 'node:path';
import type { Logger } from 'pino';
import type { MemberPorts } from '#node/shard/options.ts';
import { TIER_FILE_RATIO } from '#protocol/config/budget.ts';
import type { Options } from '#protocol/config/options.ts';
import { DiskTierFile } from '#storage/tier-file/disk-file.ts';

/** Returns undefined without data tiering. */
export function createTier(
  options: Options,
  log: Logger,
  fatal: (error: unknown, what: string) => never,
): MemberPorts['tier'] {
  if (options.maxResidentBytes === 0 || options.kind === 'log') return undefined;
  const directory = options.tierDir || join(options.dataDir, 'tier');
  const file = new DiskTierFile({
    directory,
    maxBytes: TIER_FILE_RATIO * options.maxmemory,
    isEncrypted: options.encryptionKeyFile !== '',
    fail: (error) => fatal(error, 'the tier file failed; a restart rebuilds it'),
  });
  if (!file.isDirect) {
    log.warn({ directory }, 'the tier volume has no direct I/O, so cold values take page cache');
  }
  process.once('exit', () => file.remove());
  return { file, residentBytes: options.maxResidentBytes };
}
