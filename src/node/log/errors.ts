/**
 * Defines the storage errors. Each has a stable `code` and a message that states the fault and, if applicable, its
 * location and the fix. System errors such as EIO and ENOSPC are passed through unchanged.
 */

const REPLACE_MEMBER =
  'The log was not changed. This member must not vote with this data. If the other voters form a healthy ' +
  'majority, the data is archived automatically and the member is rebuilt under a new memberId.';

/** Codes of errors that mean that a member's own data is damaged or incomplete, so that only a rebuild helps. */
const DAMAGE_CODES: ReadonlySet<unknown> = new Set([
  'IDENTITY_CORRUPT',
  'LOG_CORRUPT',
  'LOG_LOST',
  'LOG_WITHOUT_SNAPSHOT',
  'SNAPSHOT_CORRUPT',
  'SNAPSHOT_DAMAGED',
]);

/** False for errors that a rebuild would not fix or would hide, such as a missing key or a newer format. */
export function isDamage(error: unknown): error is Error & { readonly code: string } {
  return error instanceof Error && 'code' in error && DAMAGE_CODES.has(error.code);
}

/** Durable log data no longer matches what was written. */
export class LogCorruptionError extends Error {
  readonly code = 'LOG_CORRUPT';
  readonly file: string;
  /** Byte offset in `file`. */
  readonly offset: number;
  /** The recommended action for the administrator. */
  readonly advice = REPLACE_MEMBER;

  constructor(file: string, offset: number, what: string) {
    super(`${file}, offset ${offset}: ${what}. ${REPLACE_MEMBER}`);
    this.name = 'LogCorruptionError';
    this.file = file;
    this.offset = offset;
  }
}

/** The files were written by another version of Holdfast, and this one does not read them. */
export class LogVersionError extends Error {
  readonly code = 'LOG_VERSION';
  readonly file: string;
  readonly found: number;
  readonly supported: number;

  constructor(file: string, found: number, supported: number) {
    const advice =
      found > supported
        ? 'Run the version of Holdfast that wrote the file, or a newer one.'
        : 'No release wrote that format version. Give the member an empty volume.';
    super(
      `${file} has format version ${found}; this program reads version ${supported}. ${advice} Nothing was changed.`,
    );
    this.name = 'LogVersionError';
    this.file = file;
    this.found = found;
    this.supported = supported;
  }
}

/** The log starts after the end of the newest snapshot, so the entries in between are missing from this disk. */
export class LogWithoutSnapshotError extends Error {
  readonly code = 'LOG_WITHOUT_SNAPSHOT';
  readonly directory: string;
  readonly firstIndex: number;
  /** The recommended action for the administrator. */
  readonly advice = REPLACE_MEMBER;

  /** @param newest index of the newest snapshot that can be used, 0 when there is none */
  constructor(directory: string, firstIndex: number, newest: number) {
    const have =
      newest === 0 ? 'there is no usable snapshot' : `the newest snapshot ends at entry ${newest}`;
    super(`${directory}: the log begins at entry ${firstIndex}, but ${have}. ${REPLACE_MEMBER}`);
    this.name = 'LogWithoutSnapshotError';
    this.directory = directory;
    this.firstIndex = firstIndex;
  }
}

/** The encryption key file is invalid. */
export class KeyFileError extends Error {
  readonly code = 'KEY_FILE_INVALID';

  constructor(file: string, what: string) {
    super(`key file ${file}: ${what}`);
    this.name = 'KeyFileError';
  }
}

/** A file is encrypted with a key that this member has not been given. */
export class KeyMissingError extends Error {
  readonly code = 'KEY_MISSING';
  readonly file: string;
  readonly keyId: string;

  constructor(file: string, keyId: string) {
    super(
      `${file} is encrypted with key ${keyId}, which is not in the key file. ` +
        'Add that key to the file given by --encryption-key-file, after the first key. Nothing was changed.',
    );
    this.name = 'KeyMissingError';
    this.file = file;
    this.keyId = keyId;
  }
}

/** The key file has the key id that a file uses, but with a different key. */
export class KeyWrongError extends Error {
  readonly code = 'KEY_WRONG';
  readonly file: string;
  readonly keyId: string;

  constructor(file: string, keyId: string) {
    super(
      `${file} cannot be decrypted: key ${keyId} in the key file is not the key that encrypted it. ` +
        'Add the old key to the key file under any unused id. Nothing was changed.',
    );
    this.name = 'KeyWrongError';
    this.file = file;
    this.keyId = keyId;
  }
}

/** Another process has the directory open. */
export class DirectoryLockedError extends Error {
  readonly code = 'LOG_LOCKED';

  constructor(directory: string, holder: string) {
    super(
      `${directory} is in use by another process (${holder}). ` +
        'Two members must never share a volume: stop that process, or use another directory.',
    );
    this.name = 'DirectoryLockedError';
  }
}

/** The file system does not support locks, so nothing would prevent two members from using one volume. */
export class LockUnavailableError extends Error {
  readonly code = 'LOG_LOCK_UNAVAILABLE';

  constructor(directory: string, cause: unknown) {
    const why = cause instanceof Error ? cause.message : String(cause);
    super(`${directory} cannot be locked: ${why}. Use a file system that supports POSIX locks.`, {
      cause,
    });
    this.name = 'LockUnavailableError';
  }
}

/** A snapshot file is corrupt. Another local snapshot, or one from another member, must be used. */
export class SnapshotDamagedError extends Error {
  readonly code = 'SNAPSHOT_DAMAGED';
  readonly file: string;
  /** Byte offset in `file`. */
  readonly offset: number;

  constructor(file: string, offset: number, what: string) {
    super(`${file}, offset ${offset}: ${what}. The file is not used.`);
    this.name = 'SnapshotDamagedError';
    this.file = file;
    this.offset = offset;
  }
}

/** The remaining disk space is reserved for the log. */
export class DiskReservedError extends Error {
  readonly code = 'ENOSPC';

  constructor(file: string, reserveBytes: number) {
    super(`${file}: the disk is full (the last ${reserveBytes} bytes are reserved for the log)`);
    this.name = 'DiskReservedError';
  }
}

/** No snapshot file exists for this index. It may have been deleted. */
export class SnapshotGoneError extends Error {
  readonly code = 'SNAPSHOT_GONE';

  constructor(index: number) {
    super(`no snapshot exists at log index ${index}`);
    this.name = 'SnapshotGoneError';
  }
}

/** One of the member's JSON identity files is missing or corrupt. */
export class IdentityCorruptError extends Error {
  readonly code = 'IDENTITY_CORRUPT';
  readonly file: string;

  constructor(file: string, what: string) {
    super(`${file}: ${what}. ${REPLACE_MEMBER}`);
    this.name = 'IdentityCorruptError';
    this.file = file;
  }
}
