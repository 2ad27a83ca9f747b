/** The error for an RDB file that is corrupt, truncated or in an unsupported format. */
export class RdbCorruptError extends Error {
  readonly code = 'RDB_CORRUPT';
  /** The byte offset in the file, at or shortly before the fault. */
  readonly offset: number;
  /** A description of the fault. */
  readonly what: string;
  /** The fix for a valid file with unsupported content; null if the file is corrupt. */
  readonly remedy: string | null;

  constructor(offset: number, what: string, remedy: string | null = null) {
    super(`RDB file, offset ${offset}: ${what}`);
    this.name = 'RdbCorruptError';
    this.offset = offset;
    this.what = what;
    this.remedy = remedy;
  }
}
