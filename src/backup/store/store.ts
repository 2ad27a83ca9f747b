/** Where backups lie. A folder and a bucket are used alike; nothing else knows which one it is. */

/** Objects under names of segments with slashes between them: letters, digits, `_`, `-`, and `.` but not first. */
export interface Store {
  /** For people: a path, or `s3://bucket/prefix`. Says nothing secret. */
  readonly place: string;
  /** Of the key that encrypts what is written, before it leaves this process; '' for none. */
  readonly keyId: string;
  /**
   * Makes an object. It has its name only when it is whole and durable, and whoever comes second loses: rejects
   * with `Exists`. `sizeBytes` is how much `content` gives; other than that is an error. Memory stays flat.
   */
  create(name: string, sizeBytes: number, content: AsyncIterable<Uint8Array>): Promise<void>;
  /**
   * The object from byte `from` on, which is at most its size. Rejects with `Missing`. What it gives may be changed by
   * the next piece.
   */
  read(name: string, from?: number): AsyncIterable<Uint8Array>;
  /**
   * Every object whose name starts with `prefix`, sorted by name.
   * @param onSkipped receives the entries that are not listed but may hold data: names that are not valid object names
   * and, with a trailing slash, folders that are unreadable or symbolic links. Hidden entries are not reported.
   */
  list(prefix: string, onSkipped?: (name: string) => void): AsyncIterable<StoredObject>;
  /** Names that are not there are as good as removed. */
  remove(names: readonly string[]): Promise<void>;
  /** Lets go of connections. */
  close(): void;
}

export interface StoredObject {
  readonly name: string;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
}

export type StoreErrorCode =
  /** There is an object of that name. */
  | 'Exists'
  | 'Missing'
  /** The place itself is not there: a bucket, a folder. */
  | 'NoPlace'
  /** The keys are wrong, or have no right to this. */
  | 'Denied'
  | 'Full'
  /** The store did not answer, or not in time; trying again may help. */
  | 'Unreachable'
  /** What came is not what was stored. */
  | 'Damaged'
  /** Anything else, in the store's own words. */
  | 'Failed';

/**
 * What every method of a {@link Store} rejects with. The message names place and object, and what to do where that is
 * known.
 */
export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly code: StoreErrorCode;

  constructor(code: StoreErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

const SEGMENT = /^[A-Za-z0-9_-][A-Za-z0-9._-]*$/;

export function isObjectName(name: string): boolean {
  return name.split('/').every((segment) => SEGMENT.test(segment));
}

export function checkName(name: string): void {
  if (isObjectName(name)) return;
  throw new StoreError('Failed', `${JSON.stringify(name)} is no name of an object`);
}
