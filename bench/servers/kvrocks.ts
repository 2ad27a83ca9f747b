/** Starts Kvrocks, a Redis-compatible server on RocksDB, as the peer for data tiering. conda-forge has a build. */
import { execFileSync } from 'node:child_process';
import { startPeer } from './peers.ts';
import type { ServerKind } from './server.ts';

/** Fits 1 GiB of memory, and syncs each write. The values of the benchmark stand for incompressible ones. */
const SETTINGS = {
  'rocksdb.write_options.sync': 'yes',
  'rocksdb.compression': 'no',
  'rocksdb.block_cache_size': '400',
  'rocksdb.write_buffer_size': '32',
  'rocksdb.block_size': '4096',
  'log-level': 'warning',
};

/** Returns null if `kvrocks` is not in the PATH. */
export function kvrocks(): ServerKind | null {
  let version: string | undefined;
  try {
    version = /\d+\.\d+\.\d+/.exec(
      execFileSync('kvrocks', ['--version'], { encoding: 'utf8' }),
    )?.[0];
  } catch {
    return null;
  }
  const title = `Kvrocks ${version}`;
  const config = Object.entries(SETTINGS).flatMap(([name, value]) => [`--${name}`, value]);
  return { title, start: (directory) => startPeer('kvrocks', title, directory, config) };
}
