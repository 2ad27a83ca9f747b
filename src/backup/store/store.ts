/**
 * Defines the interface to a backup location. Folders and buckets both implement it, and callers do not distinguish
 * them.
 */

/**
 * Stores objects by name. A name consists of segments separated by slashes. A segment has letters, digits, `_`, `-` and
 * `.`, and does not start with `.`.
 */
export interface Store {
  /** The location for messages: a path or a URL such as `s3://bucket/prefix`. It contains no secrets. */
  readonly location: string;
  /** ID of the key for client-side encryption; '' for none. */
  readonly keyId: string;
  readonly keyFingerprint?: string;
  /**
   * Creates an object, which becomes visible only when it is complete and durable. Rejects with `Exists` if the name is
   * taken. `content` must yield exactly `size` bytes, unless that is an estimate. It may overwrite a chunk when the
   * next one is requested. Memory usage is bounded.
   */
  create(name: string, size: ObjectSize, content: AsyncIterable<Uint8Array>): Promise<void>;
  /**
   * Reads the object from byte `from`, which is at most its size. Rejects with `Missing`. The next chunk may overwrite
   * the previous one.
   */
  read(name: string, from?: number): AsyncIterable<Uint8Array>;
  /**
   * Every object whose name starts with `prefix`, sorted by name. All names are held in memory.
   * @param onSkipped receives the entries that are not listed but may hold data: names that are not valid object names
   * and, with a trailing slash, folders that are unreadable or symbolic links. Hidden entries are not reported.
   */
  list(prefix: string, onSkipped?: (name: string) => void): AsyncIterable<StoredObject>;
  /** Yields the same objects as {@link list}, but in any order and with bounded memory. */
  scan(prefix: string): AsyncIterable<StoredObject>;
  /** Deletes the objects. Names that do not exist are ignored. */
  remove(names: readonly string[]): Promise<void>;
  /** Closes the connections. */
  close(): void;
}

/**
 * The exact size in bytes, or an estimate for content that is not empty and is still being produced. A bucket may
 * refuse content of more than twice the estimate, because it limits the number of pieces of an upload.
 */
export type ObjectSize = number | { readonly estimatedBytes: number };

export interface StoredObject {
  readonly name: string;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
}

export type StoreErrorCode =
  /** An object with that name exists. */
  | 'Exists'
  | 'Missing'
  /** The bucket or folder itself does not exist. */
  | 'NoPlace'
  /** The credentials are wrong or lack the permission. */
  | 'Denied'
  | 'Full'
  /** The store did not respond in time. A retry may succeed. */
  | 'Unreachable'
  /** The data that was read differs from the data that was stored. */
  | 'Damaged'
  /** Any other error, with the store's own message. */
  | 'Failed';

/** The error of every {@link Store} method. The message names the location, the object and, if known, the fix. */
export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly code: StoreErrorCode;

  constructor(code: StoreErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** No key in the key file decrypts an object. The code is `Damaged` if another key has the ID that it names. */
export class StoreKeyError extends StoreError {
  readonly keyId: string;

  constructor(code: 'Denied' | 'Damaged', message: string, keyId: string) {
    super(code, message);
    this.keyId = keyId;
  }
}

/** Returns the fields that identify a store's key in a manifest. */
export function keyFieldsOf({
  keyId,
  keyFingerprint,
}: Store): Pick<Store, 'keyId' | 'keyFingerprint'> {
  return { keyId, ...(keyFingerprint && { keyFingerprint }) };
}

const SEGMENT = /^[A-Za-z0-9_-][A-Za-z0-9._-]*$/;

export function isObjectName(name: string): boolean {
  return name.split('/').every((segment) => SEGMENT.test(segment));
}

export function checkName(name: string): void {
  if (isObjectName(name)) return;
  const rule =
    'use a path relative to the backup location, with only letters, digits, "_", "-" and "." and no leading "." in each name; rename a file that has other characters';
  throw new StoreError('Failed', `${JSON.stringify(name)} is not a valid object name: ${rule}`);
}

/** Returns a rejection handler that yields `value` for the code `Missing` and rethrows other errors. */
export function ifMissing<T>(value: T): (error: unknown) => T {
  return (error) => {
    if (error instanceof StoreError && error.code === 'Missing') return value;
    throw error;
  };
}
