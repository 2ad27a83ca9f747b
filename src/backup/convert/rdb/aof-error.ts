/**
 * The error for an RDB file that is the base of an append-only file (AOF). Later writes follow it or are in other
 * files.
 */
export class AofError extends Error {
  override readonly name = 'AofError';
  readonly code = 'RDB_IS_AOF';

  constructor() {
    super('the RDB file is the base of an append-only file');
  }
}
