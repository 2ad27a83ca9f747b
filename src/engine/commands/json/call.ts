/**
 * The state and the shared steps of a running JSON command. A command first plans its changes and then commits them. It
 * reports a failure by throwing a JsonError, which replaces any part of the reply that it has written.
 */
import { isAtLeast } from '#base/engine-version.ts';
import { effectBytesOf, replyIsLost, writeRefusal } from '#engine/commands/memory-limits.ts';
import { raise } from '#engine/commands/notify.ts';
import { replyDialect } from '#engine/commands/reply-dialect.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { JsonDocument, ownPageOf } from '#storage/json/document/document.ts';
import type { Edit } from '#storage/json/document/edit.ts';
import { type Patch, readHeader } from '#storage/json/document/pages.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';
import { Budget, checkSize, COMMAND_WORK, MAX_DOCUMENT_BYTES } from '#storage/json/limits.ts';
import { checkPathLength, parsePath } from '#storage/json/path/parser.ts';
import type { Path } from '#storage/json/path/syntax.ts';
import { type JsonValue, parseJson } from '#storage/json/text/compact.ts';
import { TextOutput } from '#storage/json/text/output.ts';
import type { KeyEvent } from '#storage/keyspace/key-events.ts';
import { JSON_TYPE_NAME } from '#storage/keyspace/record.ts';
import { jsonType } from '#storage/keyspace/types/json/declaration.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';

/** A planned change to the key in argument `keyAt`. */
export interface Change {
  readonly keyAt: number;
  /** True if the patches create a document, which replaces any old one. */
  readonly isNew: boolean;
  readonly patches: readonly Patch[];
}

const DEFAULT_PATH: Path = { isLegacy: true, segments: [] };
/** The work of parsing one byte of a path. */
const PARSE_COST = 200;
/** The work of opening a document, or of preparing to parse a value. */
const SETUP_COST = 600;
const MAX_CACHED_PATHS = 256;
const MAX_CACHED_PATH_BYTES = 128;
const pathsByDialect = { redis: new Map<string, Path>(), valkey: new Map<string, Path>() };

export class JsonCall {
  readonly context: CommandContext;
  readonly args: Arguments;
  readonly reply: ReplyWriter;
  readonly budget = new Budget(COMMAND_WORK);
  /** The size limit of a document. */
  readonly maxBytes: number;

  constructor(context: CommandContext) {
    this.context = context;
    this.args = context.args;
    this.reply = context.reply;
    const { bulkBytes, replyBytes } = context.session.limits;
    // A new document is copied more often than a string, so a member can afford only a smaller one.
    this.maxBytes = Math.min(MAX_DOCUMENT_BYTES, bulkBytes, Math.floor(replyBytes / 3));
  }

  get isAtLeast8(): boolean {
    return isAtLeast(this.context.node.engine.version, '8.0');
  }

  /** True if reads follow RedisJSON also where earlier engine versions have one reply for both dialects. */
  get followsRedis8(): boolean {
    return this.isAtLeast8 && replyDialect(this.context) === 'redis';
  }

  /** Returns the path in this argument, or `.` if the command has fewer arguments. */
  path(at: number): Path {
    if (at >= this.args.count) return DEFAULT_PATH;
    checkPathLength(this.args.length(at));
    const text = this.args.latin1(at);
    this.budget.charge(text.length * PARSE_COST);
    // The dialects differ only in filters.
    const dialect = text.includes('?') ? replyDialect(this.context) : 'redis';
    const cachedPaths = pathsByDialect[dialect];
    const cached = cachedPaths.get(text);
    if (cached !== undefined) return cached;
    const path = parsePath(text, dialect);
    if (cachedPaths.size === MAX_CACHED_PATHS) cachedPaths.clear();
    if (text.length <= MAX_CACHED_PATH_BYTES) cachedPaths.set(text, path);
    return path;
  }

  value(at: number): JsonValue {
    checkSize(this.args.length(at), this.maxBytes);
    this.budget.allowDocument(this.args.length(at));
    this.budget.charge(SETUP_COST);
    return parseJson(this.args.view(at), this.budget);
  }

  /** Returns the integer in this argument, or `fallback` if the command has fewer arguments. */
  integer(at: number, fallback = 0): number {
    const value = at < this.args.count ? this.args.clampedInteger(at) : fallback;
    if (value === undefined) throw new JsonError(ERRORS.notInteger);
    return value;
  }

  /** Returns a buffer for a text in the reply. */
  output(): TextOutput {
    return new TextOutput(Math.min(this.context.session.limits.replyBytes, 2 * this.maxBytes));
  }

  /** Returns null if the key does not exist. */
  find(keyAt = 1): JsonDocument | null {
    const { args, keyspace } = this.context;
    const type = keyspace.find(args.bytes, args.start(keyAt), args.end(keyAt));
    if (type === 'none') return null;
    if (type !== JSON_TYPE_NAME) throw new JsonError(ERRORS.wrongType);
    return this.found();
  }

  /** Returns the document that the keyspace found last. */
  found(): JsonDocument {
    const { keyspace } = this.context;
    const pages = keyspace.apiOf(jsonType).pagesOf(keyspace.found);
    const document = new JsonDocument(pages, this.budget);
    if (ownPageOf(document.root) !== null) this.budget.allowDocument(readHeader(pages).storedBytes);
    this.budget.charge(SETUP_COST);
    return document;
  }

  findExisting(): JsonDocument {
    const document = this.find();
    if (document === null) throw new JsonError(JSON_ERRORS.noKey);
    return document;
  }

  /** Commits the changes to the first key, unless the reply is too large to be sent. */
  commitEdit(edit: Edit, event: KeyEvent): void {
    if (replyIsLost(this.context)) return;
    this.commit([{ keyAt: 1, isNew: false, patches: edit.finish() }], event);
  }

  /** Applies all the changes, or none if they exceed the memory budget. */
  commit(changes: readonly Change[], event: KeyEvent): void {
    let growthBytes = 0;
    let effectBytes = 0;
    for (const { keyAt, patches } of changes) {
      effectBytes += effectBytesOf(this.context, keyAt, patches.length, 0);
      for (const { start, end, bytes } of patches) {
        growthBytes += bytes.length - (end - start);
        effectBytes += bytes.length;
      }
    }
    const refusal = writeRefusal(this.context, growthBytes, effectBytes);
    if (refusal !== null) throw new JsonError(refusal);
    for (const change of changes) {
      this.#apply(change);
      if (change.patches.length > 0) raise(this.context, event, change.keyAt);
    }
  }

  #apply({ keyAt, isNew, patches }: Change): void {
    const { args, keyspace } = this.context;
    const start = args.start(keyAt);
    const end = args.end(keyAt);
    const replaces = isNew && keyspace.peek(args.bytes, start, end) !== 'none';
    const { expiresAtMs } = keyspace;
    if (replaces) keyspace.deleteForReplace(args.bytes, start, end);
    const documents = keyspace.apiOf(jsonType);
    for (const patch of patches) documents.patch(args.bytes, start, end, patch);
    if (replaces && expiresAtMs !== 0) keyspace.setExpiry(args.bytes, start, end, expiresAtMs);
  }
}
