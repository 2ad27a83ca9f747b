/** An RDB file is not what was written: damaged, cut off, or in a format that this program does not know. */
export class RdbCorruptError extends Error {
  readonly code = 'RDB_CORRUPT';
  /** Where in the file, in bytes: at or a little before what is wrong. */
  readonly offset: number;
  /** What is wrong. */
  readonly what: string;

  constructor(offset: number, what: string) {
    super(`RDB file, offset ${offset}: ${what}`);
    this.name = 'RdbCorruptError';
    this.offset = offset;
    this.what = what;
  }
}
