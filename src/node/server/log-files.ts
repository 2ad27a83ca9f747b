/** Chooses how the log is checksummed and written on a member's volume. */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { beginCallback, endCallback } from '#node/io/callback-tasks.ts';
import { nativeModule } from '#node/io/native/module.ts';
import type { IoPath } from '#node/io/transport.ts';
import { useCrc32 } from '#node/log/checksum.ts';
import { DirectFiles } from '#node/log/direct-files.ts';
import { type Files, nodeFiles } from '#node/log/files.ts';
import { IDENTITY_FILE } from '#node/log/identity.ts';

const MAX_SECTOR_BYTES = 4096;

/** @param dataDir must contain the member's identity. */
export function logFilesOf(ioPath: IoPath, dataDir: string, log: Logger): Files {
  if (ioPath === 'native') useCrc32(nativeModule().binding.crc32);
  const probed =
    ioPath === 'native'
      ? DirectFiles.probe(nativeModule(), join(dataDir, IDENTITY_FILE))
      : nodeFiles;
  if (probed instanceof Error) {
    log.warn(
      { reason: probed.message },
      'the volume does not support direct I/O with 512-byte sectors; the log uses buffered writes',
    );
  }
  return onCommitPath({
    ...(probed instanceof Error ? nodeFiles : probed),
    sectorBytes: sectorBytesOf(dataDir),
  });
}

/** A file system without a single block device, such as NFS, ZFS or btrfs, gets the smallest size. */
function sectorBytesOf(directory: string): number {
  const { dev } = statSync(directory, { bigint: true });
  const device = `/sys/dev/block/${(dev >> 8n) & 0xfffn}:${(dev & 0xffn) | ((dev >> 12n) & 0xfff00n)}`;
  // A partition has the queue of its disk.
  for (const queue of ['queue', '../queue']) {
    try {
      const bytes = Number(readFileSync(`${device}/${queue}/physical_block_size`, 'latin1'));
      if (bytes > nodeFiles.sectorBytes) return MAX_SECTOR_BYTES;
    } catch {
      // The system does not report it here.
    }
  }
  return nodeFiles.sectorBytes;
}

/** Makes the completion of an append a callback of the commit path. The log has one append in progress at most. */
function onCommitPath(files: Files): Files {
  let onAppended: (error: Error | null) => void = () => undefined;
  const appended = (error: Error | null): void => {
    beginCallback();
    onAppended(error);
    endCallback();
  };
  return {
    ...files,
    append(file, bytes, length, position, done) {
      onAppended = done;
      files.append(file, bytes, length, position, appended);
    },
  };
}
