/**
 * The error for an RDB file that is only the base of a Redis append-only file (AOF). Later writes follow it in the same
 * file or are in other files, so importing the RDB data alone would lose them.
 */
export class AofError extends Error {
  override readonly name = 'AofError';
  readonly code = 'RDB_IS_AOF';

  constructor() {
    super('the RDB file is the base of an append-only file');
  }
}
