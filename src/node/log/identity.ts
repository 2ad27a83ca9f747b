/**
 * Stores the identity of a member's disk: the memberId assigned when the disk was empty, the bootstrap record of its
 * shard, and hints for the addresses of other members. Each is a small checksummed JSON file in the data directory,
 * replaced atomically (write a temporary file, sync, rename, sync the directory).
 *
 * - A memberId is created only on an empty disk, or when the previous memberId is retired and its data is archived
 *   (moved to the folder `removed-<memberId>`). It is never reused.
 * - A bootstrap record is written once per memberId and never changes. Writing an identical record again succeeds.
 * - A disk permanently records that it has belonged to a shard, even after its data is archived.
 * - Archiving has two steps. First identity.json gets the new memberId and an in-progress flag; from then on the old
 *   memberId can never vote again. Then the data is moved; if that is interrupted, the next start finishes it.
 * - Hints may be lost. Damaged hints are dropped, and the error is kept for logging.
 */
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { text, utf8 } from '#base/bytes.ts';
import { crc32c } from '#base/crc32c.ts';
import { IdentityCorruptError, LogVersionError } from './errors.ts';
import { type Files, nodeFiles } from './files.ts';

const FILE_FORMAT = 1;
export const IDENTITY_FILE = 'identity.json';
const RECORD_FILE = 'bootstrap.json';
const PEERS_FILE = 'peers.json';
const LOCK_FILE = 'identity-lock';
const MEMBER_ID = /^[0-9a-f]{16}$/;
const MEMBER_ID_BYTES = 8;
/** Names that do not exist on an empty disk. If one exists without an identity file, the identity was lost. */
const TRACES = [RECORD_FILE, PEERS_FILE, 'log', 'snapshots', 'state', 'segment-000000000001'];

/** Files that belong to a memberId, not to the disk. They are archived when that memberId is retired. */
const MEMBER_FILES = ['log', 'snapshots', RECORD_FILE];

/** The content of identity.json. */
interface Self {
  readonly memberId: string;
  /** The memberId under which this disk belonged to a shard before; '' when there was none. */
  readonly former: string;
  /** True until all files of {@link former} have been archived. */
  readonly settingAside: boolean;
}

/** The outcome of {@link Identity.form}. */
export type Forming = 'formed' | 'same' | 'different';

/**
 * The identity of one disk. `Record` and `Hint` are the JSON types of the bootstrap record and of a peer hint, which
 * this module treats as opaque.
 */
export class Identity<Record extends object = object, Hint extends object = object> {
  /** 16 lower-case hexadecimal digits. */
  readonly memberId: string;
  /** The error for damaged peer hints that were dropped on opening, or null. */
  readonly peersError: IdentityCorruptError | null;
  /** The error if the identity or the bootstrap record is unreadable. If set, only {@link archiveData} may be used. */
  readonly damage: IdentityCorruptError | null;
  readonly #files: Files;
  readonly #directory: string;
  readonly #unlock: () => void;
  readonly #former: string;
  #record: Record | null;
  #peers: readonly Hint[];

  /** Use {@link openIdentity} instead of calling this directly. */
  constructor(
    files: Files,
    directory: string,
    unlock: () => void,
    content: {
      self: Self;
      record: Record | null;
      peers: readonly Hint[];
      peersError: IdentityCorruptError | null;
      damage: IdentityCorruptError | null;
    },
  ) {
    this.#files = files;
    this.#directory = directory;
    this.#unlock = unlock;
    this.memberId = content.self.memberId;
    this.#former = content.self.former;
    this.#record = content.record;
    this.#peers = content.peers;
    this.peersError = content.peersError;
    this.damage = content.damage;
  }

  /** True when this disk ever belonged to a shard. */
  get everFormed(): boolean {
    return this.#former !== '' || this.#record !== null || this.damage !== null;
  }

  /** The bootstrap record; null before {@link form}. */
  get record(): Record | null {
    return this.#record;
  }

  /** The last known addresses of other members; empty if unknown. */
  get peers(): readonly Hint[] {
    return this.#peers;
  }

  /** Stores the bootstrap record durably and permanently. Returns 'different' and keeps the old one on a conflict. */
  form(record: Record): Forming {
    if (this.#record !== null) {
      return canonical(this.#record) === canonical(record) ? 'same' : 'different';
    }
    writeJson(this.#files, this.#directory, RECORD_FILE, record);
    this.#record = record;
    return 'formed';
  }

  /**
   * Durably retires the memberId. The next {@link openIdentity} moves the log and the bootstrap record to
   * `removed-<memberId>` and returns an empty disk with a new memberId. The caller must stop using the old memberId.
   */
  archiveData(): void {
    const files = this.#files;
    if (this.damage !== null && files.list(this.#directory).includes(IDENTITY_FILE)) {
      // Archive the damaged file too. After a crash here the file is missing, which is again reported as damage.
      const archive = archiveDirectory(this.#directory, this.memberId);
      files.makeDirectory(archive);
      files.rename(path.join(this.#directory, IDENTITY_FILE), path.join(archive, IDENTITY_FILE));
      files.syncDirectory(archive);
    }
    const self = { ...newSelf(), former: this.memberId, settingAside: true };
    writeJson(files, this.#directory, IDENTITY_FILE, self);
  }

  /** Replaces the hints, durably. */
  savePeers(peers: readonly Hint[]): void {
    if (canonical(this.#peers) === canonical(peers)) return;
    writeJson(this.#files, this.#directory, PEERS_FILE, peers);
    this.#peers = peers;
  }

  /** Releases the directory lock. */
  close(): void {
    this.#unlock();
  }
}

/**
 * Opens the identity in `directory`. On an empty disk it creates the directory and a memberId. Throws
 * {@link IdentityCorruptError} (also if only the identity file is missing), DirectoryLockedError if another process has
 * it open, LogVersionError, or a system error.
 */
export function openIdentity<Record extends object = object, Hint extends object = object>(
  directory: string,
  files: Files = nodeFiles,
): Identity<Record, Hint> {
  const identity = openIdentityOrDamage<Record, Hint>(directory, files);
  if (identity.damage === null) return identity;
  identity.close();
  throw identity.damage;
}

/**
 * As {@link openIdentity}, but a damaged identity or record is reported in {@link Identity.damage} and left unchanged.
 * If the memberId cannot be read, the result has a random one that is not stored.
 */
export function openIdentityOrDamage<Record extends object = object, Hint extends object = object>(
  directory: string,
  files: Files = nodeFiles,
): Identity<Record, Hint> {
  files.makeDirectory(directory);
  const unlock = files.lock(path.join(directory, LOCK_FILE));
  try {
    files.syncDirectory(directory);
    let self = newSelf();
    let record: Record | null = null;
    let damage: IdentityCorruptError | null = null;
    try {
      self = readSelf(files, directory) ?? makeSelf(files, directory);
      if (self.settingAside) self = finishArchiving(files, directory, self);
      record = readJson(files, directory, RECORD_FILE) as Record | null;
    } catch (error) {
      if (!(error instanceof IdentityCorruptError)) throw error;
      damage = error;
    }
    let peers: readonly Hint[] = [];
    let peersError: IdentityCorruptError | null = null;
    try {
      peers = (readJson(files, directory, PEERS_FILE) as readonly Hint[] | null) ?? [];
    } catch (error) {
      if (!(error instanceof IdentityCorruptError)) throw error;
      peersError = error;
    }
    return new Identity<Record, Hint>(files, directory, unlock, {
      self,
      record,
      peers,
      peersError,
      damage,
    });
  } catch (error) {
    unlock();
    throw error;
  }
}

function readSelf(files: Files, directory: string): Self | null {
  const self = readJson(files, directory, IDENTITY_FILE) as Partial<Self> | null;
  if (self === null) return null;
  const { memberId = '', former = '', settingAside = false } = self;
  const idsGood = MEMBER_ID.test(memberId) && (former === '' || MEMBER_ID.test(former));
  if (!idsGood || typeof settingAside !== 'boolean' || (settingAside && former === '')) {
    const what =
      'memberId and former must be 16 hexadecimal digits, and settingAside must be true or false';
    throw new IdentityCorruptError(path.join(directory, IDENTITY_FILE), what);
  }
  return { memberId, former, settingAside };
}

function newSelf(): Self {
  const memberId = randomBytes(MEMBER_ID_BYTES).toString('hex');
  return { memberId, former: '', settingAside: false };
}

/** The start of the name of each folder with the data of a former memberId. */
export const SET_ASIDE_PREFIX = 'removed-';

function archiveDirectory(directory: string, memberId: string): string {
  return path.join(directory, SET_ASIDE_PREFIX + memberId);
}

/** Archives the files of the former memberId. Idempotent, because any step may have completed before a crash. */
function finishArchiving(files: Files, directory: string, self: Self): Self {
  const archive = archiveDirectory(directory, self.former);
  files.makeDirectory(archive);
  const names = new Set(files.list(directory));
  for (const name of MEMBER_FILES) {
    if (names.has(name)) files.rename(path.join(directory, name), path.join(archive, name));
  }
  files.syncDirectory(archive);
  files.syncDirectory(directory);
  const done: Self = { ...self, settingAside: false };
  writeJson(files, directory, IDENTITY_FILE, done);
  return done;
}

function makeSelf(files: Files, directory: string): Self {
  const names = new Set(files.list(directory));
  const trace = TRACES.find((name) => names.has(name));
  if (trace !== undefined) {
    const what = `the file is missing, but the disk is not empty: it has ${trace}`;
    throw new IdentityCorruptError(path.join(directory, IDENTITY_FILE), what);
  }
  const self = newSelf();
  writeJson(files, directory, IDENTITY_FILE, self);
  return self;
}

/** The content of a JSON file, or null when there is no such file. */
function readJson(files: Files, directory: string, name: string): unknown {
  const file = path.join(directory, name);
  if (!files.list(directory).includes(name)) return null;
  const descriptor = files.open(file);
  let json: string;
  try {
    const bytes = new Uint8Array(files.sizeBytes(descriptor));
    json = text(bytes, 0, files.read(descriptor, bytes, 0, bytes.length, 0));
  } finally {
    files.close(descriptor);
  }
  const envelope = parseEnvelope(file, json);
  if (envelope.format > FILE_FORMAT) throw new LogVersionError(file, envelope.format, FILE_FORMAT);
  if (typeof envelope.content !== 'object' || envelope.content === null) {
    throw new IdentityCorruptError(file, 'the "content" field is missing or is not an object');
  }
  if (envelope.crc32c !== checksum(envelope.content)) {
    throw new IdentityCorruptError(file, 'the checksum is wrong: the file was damaged or edited');
  }
  return envelope.content;
}

function parseEnvelope(
  file: string,
  json: string,
): { format: number; crc32c: unknown; content: unknown } {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch (error) {
    throw new IdentityCorruptError(file, `invalid JSON (${(error as Error).message})`);
  }
  const { format, crc32c, content } = (value ?? {}) as { [key: string]: unknown };
  if (typeof format !== 'number' || !Number.isInteger(format) || format < 1) {
    throw new IdentityCorruptError(file, 'the "format" field is missing or invalid');
  }
  return { format, crc32c, content };
}

/** Writes `content` to the file `name` atomically and durably. */
function writeJson(files: Files, directory: string, name: string, content: object): void {
  const file = path.join(directory, name);
  const envelope = { format: FILE_FORMAT, crc32c: checksum(content), content };
  const bytes = utf8(`${JSON.stringify(envelope, null, 2)}\n`);
  const descriptor = files.create(`${file}.tmp`);
  try {
    files.write(descriptor, bytes, bytes.length, 0);
    files.sync(descriptor);
  } finally {
    files.close(descriptor);
  }
  files.rename(`${file}.tmp`, file);
  files.syncDirectory(directory);
}

function checksum(content: object): string {
  return crc32c(utf8(canonical(content)))
    .toString(16)
    .padStart(8, '0');
}

/** Returns JSON with the keys of every object sorted, so that equal values give equal text. */
function canonical(value: unknown): string {
  return JSON.stringify(value, (_key, inner: unknown) => {
    if (typeof inner !== 'object' || inner === null || Array.isArray(inner)) return inner;
    return Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}
