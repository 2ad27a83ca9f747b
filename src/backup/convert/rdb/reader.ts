/**
 * Parses an RDB file of Redis or Valkey into records, from chunks of any size. The types and opcodes in the file
 * determine whether it is supported, not its version. The input is untrusted: time and memory
 * are bounded by the bytes received (and by what compressed strings can expand to), never by a length that the file
 * merely declares. The reader buffers the hash templates and the current value, or only one element of a hash, set or
 * sorted set whose elements are stored individually.
 *
 * When it throws, including for a wrong checksum at the end, some records may already have been passed to the visitor.
 * The caller must discard them.
 */
import { NULL_VISITOR } from '#backup/convert/null-visitor.ts';
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, latin1, text } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { readLibraryName } from '#engine/commands/scripting/library-text.ts';
import { DATABASE_COUNT, hasPrefix, PREFIXES } from '#storage/keyspace/databases.ts';
import type { Library, LibraryMap } from '#storage/keyspace/libraries.ts';
import { STRING_AUTO, TIME_MODULUS, TYPE_STRING } from '#storage/keyspace/record.ts';
import type { RecordVisitor } from '#storage/keyspace/transfer/record-visitor.ts';
import {
  DamagedError,
  EndOfInputError,
  ensure,
  TooLargeError,
  UnsupportedValueError,
} from '#storage/rdb/damage.ts';
import {
  describeUnsupported,
  describeNewerOpcode,
  isNewer,
  isValkey,
  typeOf,
} from '#storage/rdb/dialect.ts';
import { MAX_TEMPLATE_BYTES } from '#storage/rdb/encodings/hash-templates.ts';
import { hasCodec } from '#storage/rdb/modules/codecs.ts';
import { readModuleType, skipKeyMetadata, skipModuleItem } from '#storage/rdb/modules/framing.ts';
import { Piece } from '#storage/rdb/piece.ts';
import { RDB_TYPE } from '#storage/rdb/value-types.ts';
import { AofError } from './aof-error.ts';
import { type MutableRecordHead, RdbCollections } from './collections.ts';
import type { ModuleData, RdbContent, RdbDatabase } from './content.ts';
import { RdbCorruptError } from './corrupt-error.ts';
import { RDB_HEADER } from './signatures.ts';
import { RdbWindow } from './input-window.ts';
import { Omissions, quoteStoredKey } from './omissions.ts';
import { LOWEST_OPCODE, OPCODE } from './opcodes.ts';
import { REDISEARCH_INDEXES, SearchNames } from './search-names.ts';
import { Trailer } from './trailer.ts';

const HEADER_BYTES = 9;
/** Older files end without a checksum. */
const FIRST_CHECKSUM_VERSION = 5;

const REMOVE_KEY =
  'on the source server or a copy of it, delete such keys or store their data in another way, then create a new RDB file';

const COPY_KEYS = 'copy the keys from the running server with a client instead';

/** The maximum number of bytes that are used from the value of an auxiliary field. */
const MAX_AUX_VALUE_BYTES = 40;

/** After an attempt runs out of input, the buffered bytes must grow by this factor before the next attempt. */
const GROWTH = 1.5;

export interface RdbTarget {
  /** Returns the record visitor. It is called before the first record, when all function libraries are known. */
  readonly open: (libraries: LibraryMap) => RecordVisitor;
  /** The number of databases in the target: 1 in cluster mode. Keys in other databases are skipped. */
  readonly databases: number;
  /** The target's current time, from which idle times are converted to access times. */
  readonly nowMs: number;
  /**
   * Shifts expiry times so that each TTL at `nowMs` equals the TTL when the file was created, if that time is known.
   */
  readonly shifts?: boolean;
  /** Pauses parsing while it returns true. With hash templates, a small chunk can yield any amount of data. */
  readonly isFull?: () => boolean;
}

export class RdbReader {
  readonly #window = new RdbWindow();
  readonly #input = this.#window.input;
  readonly #target: RdbTarget;
  readonly #omissions = new Omissions();
  readonly #collections = new RdbCollections(this.#input, NULL_VISITOR, this.#omissions);
  readonly #trailer = new Trailer();
  #visitor: RecordVisitor | null = null;
  #stage: 'header' | 'records' | 'module' | 'checksum' | 'done' = 'header';
  /** The input position of the current item. Parsing restarts here if the item is incomplete. */
  #mark = 0;
  /** Parsing resumes only when the end of the input reaches this position. */
  #resumeAt = 0;
  #isPaused = false;
  #error: unknown = null;

  // The summary of the file so far.
  #version = 0;
  #writer = '';
  #memoryBytes = 0;
  #createdAtMs = 0;
  #records = 0;
  #skippedKeys = 0;
  readonly #libraries = new Map<string, Library>();
  readonly #databases = new Map<number, RdbDatabase>();
  readonly #modules = new Map<string, ModuleData>();
  readonly #searchNames = new SearchNames();

  // The current record.
  #moduleStrings: Pick<SearchNames, 'readString'> | undefined;
  #database = 0;
  #expiryShiftMs = 0;
  #hasMetadata = false;
  readonly #head: MutableRecordHead = {
    type: TYPE_STRING,
    encoding: STRING_AUTO,
    expiresAtMs: 0,
    accessedAt24: 0,
  };
  readonly #own = new Piece();
  readonly #value = new Piece();
  readonly #named = new ByteWriter();
  readonly #key = new ByteRange();
  readonly #accessedNow: number;

  constructor(target: RdbTarget) {
    this.#target = target;
    this.#accessedNow = Math.floor(target.nowMs / 1000) % TIME_MODULUS;
    this.#head.accessedAt24 = this.#accessedNow;
  }

  /** Parses the next chunk. Throws {@link RdbCorruptError}, {@link AofError} or the visitor's error. */
  push(bytes: Uint8Array): void {
    if (this.#error !== null) throw this.#error;
    const window = this.#window;
    const before = this.#input.at;
    window.add(bytes);
    this.#resumeAt += this.#input.at - before;
    if (this.#input.end >= this.#resumeAt) this.resume();
  }

  /** True if the target became full before all received bytes were parsed. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Parses the received bytes until the target is full. */
  resume(): void {
    this.#read(this.#target.isFull);
  }

  /** Signals the end of the file and returns its summary. Throws if the file is incomplete. */
  end(): RdbContent {
    if (this.#error !== null) throw this.#error;
    this.#read();
    if (this.#stage !== 'done') this.#fail(this.#input.end, 'the file is truncated');
    this.#openVisitor();
    const ignored = this.#trailer.describe();
    return {
      version: this.#version,
      writer: this.#writer,
      memoryBytes: this.#memoryBytes,
      createdAtMs: this.#createdAtMs,
      sizeBytes: this.#window.offsetOf(this.#input.end),
      records: this.#records,
      databases: [...this.#databases.values()],
      libraries: this.#libraries,
      modules: [...this.#modules.values()],
      searchNames: this.#searchNames.all,
      omissions: [
        ...this.#omissions.describe(),
        ...(ignored === null ? [] : [{ kind: 'trailing-bytes', description: ignored }]),
      ],
      visibleOmissions: [
        ...this.#omissions.describeVisible(),
        ...(ignored === null ? [] : [ignored]),
      ],
      keysOfOtherDatabases: this.#skippedKeys,
    };
  }

  #read(isFull?: () => boolean): void {
    const input = this.#input;
    this.#isPaused = false;
    try {
      while (input.at < input.end) {
        this.#isPaused = isFull?.() === true;
        if (this.#isPaused) break;
        this.#mark = input.at;
        this.#step();
      }
      this.#resumeAt = 0;
    } catch (error) {
      input.at = this.#mark;
      if (error instanceof EndOfInputError) {
        const { end } = input;
        this.#resumeAt = Math.max(
          end + error.missingBytes,
          (end - this.#mark) * GROWTH + this.#mark,
        );
      } else if (error instanceof DamagedError) {
        this.#fail(this.#mark, `invalid data: ${error.message}`);
      } else if (error instanceof UnsupportedValueError) {
        this.#refuseKey(`holds ${error.message}, which Holdfast does not support`);
      } else if (error instanceof TooLargeError) {
        this.#fail(this.#mark, 'a compressed string is longer than 512 MiB', REMOVE_KEY);
      } else {
        this.#error = error;
        throw error;
      }
    }
  }

  #fail(at: number, what: string, remedy: string | null = null): never {
    this.#error = new RdbCorruptError(this.#window.offsetOf(at), what, remedy);
    throw this.#error;
  }

  #step(): void {
    const input = this.#input;
    if (this.#collections.isOpen) {
      this.#collections.next();
    } else if (this.#stage === 'records') {
      const code = input.uint8();
      if (code < LOWEST_OPCODE) this.#record(typeOf(code, this.#version));
      else this.#opcode(code);
    } else if (this.#stage === 'module') {
      if (!skipModuleItem(input, this.#moduleStrings)) this.#stage = 'records';
    } else if (this.#stage === 'header') {
      this.#readHeader();
    } else if (this.#stage === 'checksum') {
      this.#checkSum();
    } else {
      this.#readTrailer();
    }
  }

  #readTrailer(): void {
    const input = this.#input;
    const trailer = this.#trailer;
    const at = input.skip(input.end - input.at);
    if (trailer.add(input.bytes.subarray(at, input.end))) return;
    const sizeBytes = this.#window.offsetOf(input.end) - trailer.length;
    const remedy =
      `if that data is not needed, keep only the RDB data with "head -c ${sizeBytes}"; ` +
      'otherwise get a new RDB file with "redis-cli --rdb dump.rdb"';
    this.#fail(input.end - trailer.length, 'unexpected data after the end marker', remedy);
  }

  #readHeader(): void {
    const input = this.#input;
    const at = input.skip(HEADER_BYTES);
    const found = RDB_HEADER.exec(latin1(input.bytes, at, at + HEADER_BYTES));
    if (found?.[0].length !== HEADER_BYTES) this.#fail(at, 'not an RDB file');
    this.#version = Number(found[1]);
    this.#stage = 'records';
  }

  #checkSum(): void {
    const { crc } = this.#window;
    const input = this.#input;
    const at = input.skip(8);
    const low = input.view.getInt32(at, true);
    const high = input.view.getInt32(at + 4, true);
    // A server with checksums disabled writes zero.
    const isNone = low === 0 && high === 0;
    if (!isNone && (low !== crc.low || high !== crc.high)) this.#fail(at, 'checksum mismatch');
    this.#stage = 'done';
  }

  #opcode(code: number): void {
    const input = this.#input;
    const head = this.#head;
    switch (code) {
      case OPCODE.expiryMs:
        this.#expiry(Number(input.view.getBigInt64(input.skip(8), true)));
        return;
      case OPCODE.expirySeconds:
        this.#expiry(input.view.getInt32(input.skip(4), true) * 1000);
        return;
      case OPCODE.idle: {
        // The access clock wraps around, so more than half of its period would appear to be in the future.
        const seconds = Math.min(input.length(), TIME_MODULUS / 2);
        head.accessedAt24 = (this.#accessedNow - seconds + TIME_MODULUS) % TIME_MODULUS;
        return;
      }
      case OPCODE.frequency: {
        // Use the layout of an LFU policy: the current minute, then the counter.
        const minute = Math.floor(this.#target.nowMs / 60_000) % 2 ** 16;
        head.accessedAt24 = minute * 2 ** 8 + input.uint8();
        return;
      }
      case OPCODE.selectDatabase:
        this.#database = input.length();
        return;
      case OPCODE.resizeDatabase:
        input.skipIntegers(2);
        return;
      case OPCODE.slotInfo:
        input.skipIntegers(3);
        return;
      case OPCODE.keyMetadata:
        if (isValkey(this.#version)) this.#refuseSlotImport();
        skipKeyMetadata(input);
        this.#hasMetadata = true;
        return;
      case OPCODE.aux:
        this.#aux();
        return;
      case OPCODE.function:
        this.#library();
        return;
      case OPCODE.functionBefore7:
        this.#fail(
          this.#mark,
          'functions written by a release candidate of Redis 7.0 are not supported',
          'run FUNCTION FLUSH on a copy of the source server, then create a new RDB file',
        );
        break;
      case OPCODE.moduleAux:
        this.#moduleAux(readModuleType(input).name);
        return;
      case OPCODE.end:
        // The checksum covers all bytes up to here.
        this.#window.updateChecksum();
        this.#stage = this.#version < FIRST_CHECKSUM_VERSION ? 'done' : 'checksum';
        return;
      default:
        if (code === OPCODE.hashTemplate && !isValkey(this.#version)) this.#template();
        else this.#refuseOpcode(code);
    }
  }

  #template(): void {
    if (this.#collections.defineTemplate()) return;
    const what = `the hash templates exceed ${MAX_TEMPLATE_BYTES / 2 ** 20} MiB`;
    this.#fail(this.#mark, what, COPY_KEYS);
  }

  #refuseOpcode(code: number): never {
    ensure(isNewer(this.#version), `unknown opcode ${code}`);
    const what = `${describeNewerOpcode(code, this.#version)} is not supported`;
    this.#fail(this.#mark, what, COPY_KEYS);
  }

  /** The file has only some of the keys of the migrating slots, and the other server's file has them too. */
  #refuseSlotImport(): never {
    this.#fail(
      this.#mark,
      'the server was importing slots when it wrote the file',
      'wait until the slot migration has ended, then create new RDB files',
    );
  }

  /** Sets the record's expiry time. Redis uses -1 for no expiry; Holdfast uses 0, and caps times as PEXPIREAT does. */
  #expiry(atMs: number): void {
    const shiftedMs = Math.min(atMs + this.#expiryShiftMs, Number.MAX_SAFE_INTEGER);
    this.#head.expiresAtMs = atMs === -1 ? 0 : shiftedMs || 1;
  }

  #aux(): void {
    const input = this.#input;
    const name = this.#own;
    const value = this.#value;
    input.string(name);
    input.string(value);
    const field = text(name.bytes, name.start, name.end);
    const auxValue = text(
      value.bytes,
      value.start,
      Math.min(value.end, value.start + MAX_AUX_VALUE_BYTES),
    );
    const server = /^(\w{1,20})-ver$/.exec(field);
    if (server !== null) this.#writer = `${server[1]} ${auxValue}`;
    if (!/^\d{1,15}$/.test(auxValue)) return;
    if ((field === 'aof-base' || field === 'aof-preamble') && auxValue !== '0')
      throw new AofError();
    if (field === 'used-mem') this.#memoryBytes = Number(auxValue);
    if (field !== 'ctime') return;
    const { shifts = false, nowMs } = this.#target;
    this.#createdAtMs = Number(auxValue) * 1000;
    if (shifts) this.#expiryShiftMs = Math.max(0, nowMs - this.#createdAtMs);
    this.#collections.expiryShiftMs = this.#expiryShiftMs;
  }

  #library(): void {
    const source = this.#value;
    this.#input.string(source);
    ensure(this.#visitor === null, 'a function library follows a key');
    const copy = source.bytes.slice(source.start, source.end);
    const named = readLibraryName(copy);
    if ('error' in named) {
      const remedy =
        'remove it with FUNCTION DELETE on a copy of the source server, then create a new RDB file';
      this.#fail(this.#mark, `invalid function library: ${JSON.stringify(named.error)}`, remedy);
    }
    ensure(!this.#libraries.has(named.name), 'duplicate function library');
    this.#libraries.set(named.name, { name: named.name, source: copy });
  }

  /** A record without a string holds only counts, such as that of a module which has no index. */
  #moduleAux(type: string): void {
    let isCounted = false;
    this.#stage = 'module';
    this.#moduleStrings = {
      readString: (input) => {
        if (type === REDISEARCH_INDEXES) this.#searchNames.readString(input);
        else input.skipString();
        if (!isCounted) this.#module(type).others++;
        isCounted = true;
      },
    };
  }

  #module(type: string): ModuleData {
    let data = this.#modules.get(type);
    if (data === undefined) this.#modules.set(type, (data = { type, keys: 0, others: 0 }));
    return data;
  }

  #record(type: number): void {
    const input = this.#input;
    const own = this.#own;
    input.string(own);
    const module = type === RDB_TYPE.module ? readModuleType(input) : null;
    if (module !== null && !hasCodec(module.name)) {
      this.#module(module.name).keys++;
      this.#moduleStrings = undefined;
      this.#stage = 'module';
      this.#endRecord();
      return;
    }
    const unsupported =
      type === RDB_TYPE.string || module !== null ? null : describeUnsupported(type, this.#version);
    if (unsupported !== null) throw new UnsupportedValueError(unsupported);
    const isImported = this.#database < Math.min(this.#target.databases, DATABASE_COUNT);
    const visitor = isImported ? this.#openVisitor() : NULL_VISITOR;
    const key = this.#name(isImported ? this.#database : 0);
    if (type === RDB_TYPE.string) {
      this.#string(visitor, key);
    } else if (module !== null && hasCodec(module.name)) {
      this.#collections.visitor = visitor;
      this.#collections.moduleValue(module.name, module.version, this.#head, key);
    } else {
      this.#collections.visitor = visitor;
      // Old versions could write empty collections. Redis also skips them.
      if (!this.#collections.begin(type, this.#head, key)) {
        this.#endRecord();
        return;
      }
    }
    if (this.#hasMetadata) this.#omissions.add('key-metadata', key);
    this.#count(isImported);
    this.#endRecord();
  }

  #refuseKey(fault: string): never {
    const key = `the key ${quoteStoredKey(this.#own)} in database ${this.#database}`;
    this.#fail(this.#mark, `${key} ${fault}`, REMOVE_KEY);
  }

  #string(visitor: RecordVisitor, key: ByteRange): void {
    const head = this.#head;
    this.#input.string(this.#value);
    head.type = TYPE_STRING;
    head.encoding = STRING_AUTO;
    ensure(visitor.addString(head, key, this.#value), 'duplicate key');
  }

  #count(isImported: boolean): void {
    const number = this.#database;
    let database = this.#databases.get(number);
    if (database === undefined) {
      this.#databases.set(number, (database = { number, keys: 0, expiring: 0 }));
    }
    database.keys++;
    if (this.#head.expiresAtMs !== 0) database.expiring++;
    if (isImported) this.#records++;
    else this.#skippedKeys++;
  }

  #endRecord(): void {
    this.#hasMetadata = false;
    this.#head.expiresAtMs = 0;
    this.#head.accessedAt24 = this.#accessedNow;
  }

  #openVisitor(): RecordVisitor {
    return (this.#visitor ??= this.#target.open(this.#libraries));
  }

  /** Returns the stored name of the current key, which has a prefix in every database except 0. */
  #name(database: number): ByteRange {
    const { bytes, view, start, end } = this.#own;
    const key = this.#key;
    if (hasPrefix(bytes, start, end))
      this.#refuseKey('starts with a prefix that Holdfast reserves');
    if (database === 0) {
      key.set(bytes, view, start, end);
      return key;
    }
    const named = this.#named;
    named.clear();
    named.raw(PREFIXES[database]);
    named.view(view, start, end);
    key.set(named.bytes, viewOf(named.bytes), 0, named.length);
    return key;
  }
}
