/** An RDB file is the start of an append-only file (AOF), so later writes are stored after it or beside it. */
export class AofError extends Error {
  override readonly name = 'AofError';
  readonly code = 'RDB_IS_AOF';

  constructor() {
    super('the RDB file is the base of an append-only file');
  }
}
