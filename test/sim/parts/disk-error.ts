/** Thrown when a simulated disk does not return the data that was written. The member must stop. */
export class SimDiskError extends Error {
  readonly code: 'LOG_CORRUPT' | 'SNAPSHOT_DAMAGED';

  constructor(code: 'LOG_CORRUPT' | 'SNAPSHOT_DAMAGED', what: string) {
    super(`${code}: ${what}`);
    this.code = code;
  }
}
