/** Reads the function libraries of a source cluster. Each primary has its own, and the target gets all of them. */
import { type Connection, recordOf } from '#clients/redis/connection.ts';
import type { Info } from '#clients/redis/info.ts';

export interface SourceLibrary {
  readonly address: string;
  readonly name: string;
  readonly functions: readonly string[];
  /** Latin-1, with one character for each byte. */
  readonly code: string;
}

/** A primary without libraries needs no permission for FUNCTION LIST. */
export async function readLibraries(
  connection: Connection,
  address: string,
  info: Info,
): Promise<SourceLibrary[]> {
  if (info.text('number_of_libraries') === '0') return [];
  const rows = await connection.call<string[][]>(['FUNCTION', 'LIST', 'WITHCODE']);
  return rows.map((row) => {
    const { library_name: name, library_code: code } = recordOf(row);
    const functions = row[row.indexOf('functions', 2) + 1] as unknown as string[][];
    return { address, name, code, functions: functions.map((one) => recordOf(one)['name']) };
  });
}

/** Returns why one shard cannot hold all these libraries, or ''. */
export function findConflict(libraries: readonly SourceLibrary[]): string {
  const owners = new Map<string, SourceLibrary>();
  for (const library of libraries) {
    const names = library.functions.map((name) => `function ${name.toLowerCase()}`);
    for (const name of [`function library ${library.name}`, ...names]) {
      const other = owners.get(name) ?? library;
      if (other.code !== library.code)
        return `the ${name} differs between ${other.address} and ${library.address}; load the same code on both, or delete it on one`;
      owners.set(name, library);
    }
  }
  return '';
}
