/**
 * Selects the RDB files of a restore. A restore must not silently omit a file with data, so this code refuses a source
 * that contains an append-only file (AOF), or an RDB file that would be skipped, such as an archived or misnamed one.
 * Redis module data inside an RDB file is not refused: the restore skips it and reports that.
 */
import { hasManifestEnding } from '#protocol/backup/names.ts';
import { AOF_START, RDB_HEADER } from '#backup/convert/rdb/signatures.ts';
import { type Store, StoreError } from '#backup/store/store.ts';
import { latin1 } from '#base/bytes.ts';
import { BackupJobError } from '#backup/job/errors.ts';
import { isPacked, readUnpacked } from './unpack.ts';

/** The files of a Redis AOF folder, the folder's default name, and the single file of Redis 6 and earlier. */
const AOF_NAME = /(\.aof|\.aof\.manifest|\.\d+\.base\.rdb|(^|\/)appendonlydir)(\.gz|\.zst)?$/i;
/** The files of a folder that are restored. */
const RDB_NAME = /\.rdb(\.gz|\.zst)?$/;
/** An archive, which may hold an RDB file, or an RDB file whose name is not valid. */
const OTHER_RDB_NAME = /\.(rdb|aof)\b[^./]*$|\.(t?gz|bz2|xz|zst|lz4|zip|tar)$/i;
const START_BYTES = 512;

/** The error for a file that is an AOF or a part of one. */
export function aofRefusal(store: Pick<Store, 'location'>, name: string): BackupJobError {
  return new BackupJobError(
    'UnsupportedSource',
    `${name} in ${store.location} belongs to a Redis append-only file (AOF), which Holdfast cannot restore. ` +
      'Get an RDB file from the running server with "redis-cli --rdb dump.rdb", and restore that file. ' +
      'If the server is gone, first start "redis-server --appendonly yes" on a copy of its data folder',
  );
}

/** Refuses a source whose name shows that it is an AOF. */
export function refuseAofName(store: Store, name: string): void {
  if (AOF_NAME.test(name)) throw aofRefusal(store, name);
}

/** Whether a source is an RDB file or a folder of them, as opposed to the manifest of a backup. */
export async function isRdbSource(store: Store, source: string): Promise<boolean> {
  if (hasManifestEnding(source)) return false;
  return source.endsWith('/') || !(await startOf(store.read(source))).startsWith('{');
}

/** The file that `source` names, or all RDB files below that folder. */
export async function rdbFiles(store: Store, source: string): Promise<string[]> {
  if (!source.endsWith('/')) {
    if (AOF_START.test(await startOf(readUnpacked(store, source)))) throw aofRefusal(store, source);
    return [source];
  }
  const skipped: string[] = [];
  const listed = await Array.fromAsync(store.list(source, (name) => skipped.push(name)));
  const names = listed.map(({ name }) => name);
  for (const name of [...names, ...skipped]) refuseAofName(store, name);
  const refuse = (name: string, why: string): never => {
    const what = `${name} in ${store.location} would be left out of the restore: ${why}`;
    throw new BackupJobError('UnsupportedSource', `${what}, or move it out of ${source}`);
  };
  const rename =
    'unpack it if needed and give it a name of letters, digits, "_", "-" and "." that ends in .rdb';
  for (const name of skipped) {
    if (name.endsWith('/')) refuse(name, 'make it a readable folder that is not a symbolic link');
    if (OTHER_RDB_NAME.test(name)) refuse(name, rename);
  }
  for (const name of names) {
    const start = await startOf(store.read(name));
    if (AOF_START.test(start)) throw aofRefusal(store, name);
    if (RDB_NAME.test(name)) continue;
    if (RDB_HEADER.test(start) || isPacked(start) || OTHER_RDB_NAME.test(name))
      refuse(name, rename);
  }
  const files = names.filter((name) => RDB_NAME.test(name));
  if (files.length > 0) return files;
  throw new StoreError('Missing', `no RDB file (.rdb) is below ${source} in ${store.location}`);
}

/** The first bytes of an object; '' if they cannot be read with these permissions and keys. */
async function startOf(content: AsyncIterable<Uint8Array>): Promise<string> {
  try {
    for await (const piece of content) {
      return latin1(piece, 0, Math.min(piece.length, START_BYTES));
    }
  } catch (error) {
    if (!(error instanceof StoreError) || error.code !== 'Denied') throw error;
  }
  return '';
}
