/**
 * Selects the RDB files of a restore. A restore must not silently omit a file with data, so this code refuses a source
 * that contains an append-only file (AOF), or an RDB file that would be skipped, such as a compressed or misnamed one.
 * Redis module data inside an RDB file is not refused: the restore skips it and reports that.
 */
import { isRdbName } from '#backup/catalog/names.ts';
import { type Store, StoreError } from '#backup/store/store.ts';
import { latin1 } from '#base/bytes.ts';
import { BackupJobError } from './errors.ts';

/** The files of a Redis AOF folder, the folder's default name, and the single file of Redis 6 and earlier. */
const AOF_NAME = /(\.aof|\.aof\.manifest|\.\d+\.base\.rdb|(^|\/)appendonlydir)$/i;
/** An archive, which may hold an RDB file, or an RDB file whose name is not valid. */
const OTHER_RDB_NAME = /\.(rdb|aof)\b[^./]*$|\.(t?gz|bz2|xz|zst|lz4|zip|tar)$/i;
/** An AOF without an RDB preamble starts with a command or a timestamp. */
const AOF_START = /^(\*\d+\r\n\$|#TS:\d)/;
const RDB_START = /^(REDIS\d{4}|VALKEY\d{3})/;
const START_BYTES = 16;

/** The error for a file that is an AOF or a part of one. */
export function aofRefusal(store: Store, name: string): BackupJobError {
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

/** The file that `source` names, or all RDB files below that folder. */
export async function rdbFiles(store: Store, source: string): Promise<string[]> {
  if (isRdbName(source)) {
    if (AOF_START.test(await startOf(store, source))) throw aofRefusal(store, source);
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
    'decompress it if needed and give it a name of letters, digits, "_", "-" and "." that ends in .rdb';
  for (const name of skipped) {
    if (name.endsWith('/')) refuse(name, 'make it a readable folder that is not a symbolic link');
    if (OTHER_RDB_NAME.test(name)) refuse(name, rename);
  }
  for (const name of names) {
    const start = await startOf(store, name);
    if (AOF_START.test(start)) throw aofRefusal(store, name);
    if (isRdbName(name)) continue;
    if (RDB_START.test(start) || OTHER_RDB_NAME.test(name)) refuse(name, rename);
  }
  const files = names.filter(isRdbName);
  if (files.length > 0) return files;
  throw new StoreError('Missing', `no RDB file (.rdb) is below ${source} in ${store.location}`);
}

/** The first bytes of an object; '' if they cannot be read with these permissions and keys. */
async function startOf(store: Store, name: string): Promise<string> {
  try {
    for await (const piece of store.read(name)) {
      return latin1(piece, 0, Math.min(piece.length, START_BYTES));
    }
  } catch (error) {
    if (!(error instanceof StoreError) || error.code !== 'Denied') throw error;
  }
  return '';
}
