/** The error for an RDB file that is corrupt, truncated or in an unsupported format. */
export class RdbCorruptError extends Error {
  readonly code = 'RDB_CORRUPT';
  /** The byte offset in the file, at or shortly before the fault. */
  readonly offset: number;
  /** A description of the fault. */
  readonly what: string;

  constructor(offset: number, what: string) {
    super(`RDB file, offset ${offset}: ${what}`);
    this.name = 'RdbCorruptError';
    this.offset = offset;
    this.what = what;
  }
}
