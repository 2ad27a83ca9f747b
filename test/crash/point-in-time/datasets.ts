/** Reads restored data, either from a backup that is loaded into this process or from a running cluster. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { invariant } from '#base/invariant.ts';
import type { Manifest } from '#protocol/backup/manifest.ts';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { slotOfKey } from '#base/slot.ts';
import { ReplyReader } from '#management/model/data/reply-reader.ts';
import type { Reply } from '#management/model/data/reply.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { newestCatalog } from '#storage/keyspace/index-catalog.ts';
import { Catalog } from '#engine/search/catalog/catalog.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import type { Command, Dataset } from './model.ts';

const NO_LIMITS = { stringBytes: Infinity, values: Infinity, keptBytes: Infinity, skippedBytes: 0 };

export interface LoadedBackup extends Dataset {
  readonly indexCount: number;
}

/** Loads an unencrypted backup from a folder, with the clock stopped at the time of the backup. */
export function loadBackup(folder: string, { parts, startedAt }: Manifest): LoadedBackup {
  const nowMs = Date.parse(startedAt);
  const engines = parts.map(({ object }) => loadPart(join(folder, object), nowMs));
  const ownerOf = (key: string): Engine => {
    const slot = slotOfKey(fromLatin1(key), 0, key.length);
    const at = parts.findIndex(({ slots }) =>
      slots.some(([first, last]) => first <= slot && slot <= last),
    );
    return engines[at];
  };
  const catalogs = engines.map(({ keyspace }) => keyspace.indexCatalog.all);
  return {
    nowMs,
    indexCount: new Catalog(newestCatalog(catalogs)).indexes.length,
    keys: async () =>
      (await Promise.all(engines.map((engine) => call(engine, ['KEYS', '*'])))).flat().map(String),
    read: (command) => call(ownerOf(command[1]), command),
  };
}

/** Reads a cluster of one shard. */
export function servedBy(client: Redis): Dataset {
  return {
    nowMs: Date.now(),
    keys: () => client.keys('*'),
    read: ([name, ...args]) => client.call(name, args),
  };
}

function loadPart(path: string, nowMs: number): Engine {
  const engine = new Engine();
  Object.assign(engine.keyspace, { role: 'replica', recording: false });
  const reader = new SnapshotReader(engine.keyspace);
  reader.push(readFileSync(path));
  reader.end();
  engine.keyspace.nowMs = nowMs;
  return engine;
}

async function call(engine: Engine, command: Command): Promise<unknown> {
  const reader = new ReplyReader();
  reader.feed(fromLatin1(engine.call(...command)));
  const reply = reader.read(NO_LIMITS);
  invariant(reply !== null, 'the reply is complete');
  return valueOf(reply);
}

/** Converts a reply as ioredis does. */
function valueOf(reply: Reply): unknown {
  if (reply.kind === 'nil') return null;
  if (reply.kind === 'array') return reply.items.map(valueOf);
  if (reply.kind === 'bulk') return latin1(reply.bytes);
  return reply.kind === 'integer' ? Number(reply.text) : reply.text;
}
