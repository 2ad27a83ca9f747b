/** Performs this shard's part of each operation that a coordinator can request. */
import { CAPTURE_ERRORS } from '#protocol/resp/capture-errors.ts';
import { utf8 } from '#base/bytes.ts';
import type { Steps } from '#base/steps.ts';
import { installCatalog } from '#storage/keyspace/index-catalog.ts';
import { decodeLibraries, encodeLibraries, type LibraryMap } from '#storage/keyspace/libraries.ts';
import { type Argument, bytesOf } from '#engine/search/argument.ts';
import { applyChange } from '#engine/search/catalog/changes.ts';
import { SearchError } from '#engine/search/errors.ts';
import { WHOLE } from '#engine/search/plans/plan.ts';
import { parseRequest } from '#engine/search/request.ts';
import { encodePart } from '#engine/search/results/part.ts';
import type { SearchHost } from './host.ts';
import type { Job, Task } from './job.ts';
import type { LocalIndexes } from './local-indexes.ts';
import { encodeResponse, type IndexOperation, type ShardRequest } from './messages.ts';
import type { ReadGuard } from './read-guard.ts';
import { flagsOf, type SlotSet } from './slot-set.ts';

const NO_BYTES = new Uint8Array(0);
const OLDER_SHARD = 'ERR a shard runs an older version; retry after the upgrade';

export class ShardOperations {
  readonly #host: SearchHost;
  readonly #indexes: LocalIndexes;
  readonly #guard: ReadGuard;

  constructor(host: SearchHost, indexes: LocalIndexes, guard: ReadGuard) {
    this.#host = host;
    this.#indexes = indexes;
    this.#guard = guard;
  }

  /** Returns the encoded response. */
  *serve(job: Job, request: ShardRequest): Task<Uint8Array> {
    const { kind } = request.operation;
    // The coordinator enforces the timeout.
    job.timeoutMs = Infinity;
    job.acceptsReplica = request.acceptsReplica;
    const writes =
      kind === 'deleteDocuments' || kind === 'changeCatalog' || kind === 'installCatalog';
    const covered = yield* this.#guard.run(job, request.slots, {
      writes,
      isDurable: writes || kind === 'readCatalog',
      start: (slots) => this.#perform(request, slots),
    });
    if (covered === null) return encodeResponse({ slots: [] });
    if (covered.result === null) return encodeResponse({ slots: [], isOtherCatalog: true });
    return encodeResponse({ slots: covered.slots, payload: covered.result });
  }

  /** Returns the payload, or null if this shard does not have the requested index. */
  *#perform({ operation, args }: ShardRequest, slots: SlotSet): Steps<Uint8Array | null> {
    const catalog = this.#indexes.currentCatalog();
    switch (operation.kind) {
      case 'readCatalog':
        return catalog.version > operation.knownVersion
          ? encodeLibraries(catalog.stored)
          : NO_BYTES;
      case 'checkLevel':
        return NO_BYTES;
      case 'installCatalog':
        this.#install(decodeLibraries(bytesOf(args[0])));
        return NO_BYTES;
      case 'changeCatalog': {
        const next = applyChange(
          catalog,
          operation.change,
          operation.changeId,
          this.#host.keyspace.nowMs,
        );
        this.#install(next);
        return encodeLibraries(next);
      }
      case 'query':
      case 'pass':
      case 'statistics':
      case 'deleteDocuments':
        return yield* this.#useIndex(operation, args, flagsOf(slots));
      default:
        throw new SearchError(OLDER_SHARD);
    }
  }

  *#useIndex(
    { kind, name, indexId, pass = WHOLE }: IndexOperation,
    args: readonly Argument[],
    slots: Uint8Array | null,
  ): Steps<Uint8Array | null> {
    const catalog = this.#indexes.currentCatalog();
    const definition = catalog.find(name);
    if (definition?.id !== indexId) return null;
    const index = this.#indexes.require(indexId);
    if (kind === 'statistics') {
      const statistics = yield* this.#indexes.statisticsOf(indexId);
      return utf8(JSON.stringify([this.#host.memberId, statistics]));
    }
    if (kind !== 'deleteDocuments') {
      const request = parseRequest(args, definition.schema, catalog.dictionaries);
      return yield* encodePart(yield* request.run(index, slots, pass));
    }
    for (const keys of index.keys(slots)) {
      let fullCapture = '';
      this.#host.inUnit(() => (fullCapture = this.#delete(keys)));
      if (fullCapture !== '') throw new SearchError(CAPTURE_ERRORS.full(fullCapture));
      yield;
    }
    return NO_BYTES;
  }

  /** Returns the name of a change capture that has no room for the deletions, or ''. */
  #delete(keys: readonly Uint8Array[]): string {
    const { keyspace } = this.#host;
    const full = keys.map((key) => keyspace.captures.findFull(key, 0, key.length)).find(Boolean);
    if (full) return full.name.text;
    for (const key of keys) {
      if (keyspace.delete(key, 0, key.length)) keyspace.events.raise('del', key, 0, key.length);
    }
    return '';
  }

  #install(catalog: LibraryMap): void {
    this.#host.inUnit(() => installCatalog(this.#host.keyspace.indexCatalog, catalog));
  }
}
