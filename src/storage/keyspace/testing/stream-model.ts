/**
 * A reference model of streams for tests, with random changes that are applied to both the model and a keyspace. Stream
 * IDs are represented as numbers.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { Prng } from '#base/prng.ts';
import { Arena } from '#storage/data/arena.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { readPart } from '#storage/data/stream/parts.ts';
import { ANY_CONSUMER } from '#storage/data/stream/pending-entries.ts';
import { Stream } from '#storage/data/stream/stream.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';

interface ModelPending {
  readonly consumer: string;
  readonly atMs: number;
  readonly count: number;
}

interface ModelGroup {
  lastId: number;
  entriesRead: number;
  readonly consumers: Set<string>;
  readonly pending: Map<number, ModelPending>;
}

export interface ModelStream {
  readonly type: 'stream';
  lastId: number;
  maxDeletedId: number;
  entriesAdded: number;
  readonly entries: Map<number, string>;
  readonly groups: Map<string, ModelGroup>;
}

export function emptyStream(): ModelStream {
  return {
    type: 'stream',
    lastId: 0,
    maxDeletedId: 0,
    entriesAdded: 0,
    entries: new Map(),
    groups: new Map(),
  };
}

export function copyOfStream(stream: ModelStream): ModelStream {
  const groups = [...stream.groups].map(([name, group]): [string, ModelGroup] => {
    const { consumers, pending } = group;
    return [name, { ...group, consumers: new Set(consumers), pending: new Map(pending) }];
  });
  return { ...stream, entries: new Map(stream.entries), groups: new Map(groups) };
}

export function describeStream({ entries, groups, ...ids }: ModelStream): string {
  const described = [...groups].map(([name, { pending, consumers, ...group }]) =>
    JSON.stringify([name, group, [...consumers].sort(), [...pending].sort(byId)]),
  );
  return JSON.stringify([ids, [...entries].sort(byId), described.sort()]);
}

function byId(a: readonly [number, unknown], b: readonly [number, unknown]): number {
  return a[0] - b[0];
}

/** The stream in which parts are assembled. It is shared, because an arena takes 16 MiB. */
const stream = new Stream(new Arena());

/** Builds a model stream from its parts, in the order in which they were emitted. */
export function streamOf(parts: readonly string[]): ModelStream {
  stream.open(stream.create());
  for (const part of parts) {
    const bytes = fromLatin1(part);
    const view = new DataView(bytes.buffer);
    invariant(
      readPart(stream, { bytes, view, start: 0, end: bytes.length } as ByteRange),
      'a part',
    );
  }
  const out = read();
  stream.freeSlice(stream.root, Infinity);
  return out;
}

function read(): ModelStream {
  const { entries, groups } = stream;
  const out: ModelStream = {
    ...emptyStream(),
    lastId: numberOf(stream.lastId),
    maxDeletedId: numberOf(stream.maxDeletedId),
    entriesAdded: stream.entriesAdded,
  };
  const lowest = new StreamId();
  for (let more = entries.seek(lowest); more; more = entries.next()) {
    const texts: string[] = [];
    while (entries.nextField()) texts.push(shown(entries.field), shown(entries.value));
    out.entries.set(numberOf(entries.id), texts.join());
  }
  for (let more = groups.goTo(0); more; more = groups.next()) {
    const group: ModelGroup = {
      lastId: numberOf(groups.lastDeliveredId),
      entriesRead: groups.entriesRead,
      consumers: new Set(),
      pending: new Map(),
    };
    out.groups.set(shown(groups.name), group);
    for (let is = groups.goToConsumer(0); is; is = groups.nextConsumer()) {
      group.consumers.add(shown(groups.consumerName));
    }
    const { pending } = groups;
    for (let is = pending.seek(lowest, ANY_CONSUMER); is; is = pending.next(ANY_CONSUMER)) {
      groups.readOwnerName(groups.consumerName);
      group.pending.set(numberOf(pending.id), {
        consumer: shown(groups.consumerName),
        atMs: pending.deliveredAtMs,
        count: pending.deliveryCount,
      });
    }
  }
  return out;
}

function shown({ bytes, start, end }: ByteRange): string {
  return latin1(bytes, start, end);
}

function numberOf(id: StreamId): number {
  return id.ms * 4 + id.sequence;
}

export function idAt(number: number): StreamId {
  const id = new StreamId();
  id.set(Math.floor(number / 4), number % 4);
  return id;
}

/** Adds an entry of one field. */
export function addEntry(keyspace: Keyspace, key: string, id: number, text: string): void {
  const { streams } = keyspace;
  const [k, v] = [fromLatin1(key), fromLatin1(text)];
  streams.beginEntry();
  streams.addField(fromLatin1('field'), 0, 5);
  streams.addValue(v, 0, v.length);
  streams.append(k, 0, k.length, idAt(id));
}

/** Creates a group and delivers the first `count` entries to it. */
export function makePending(keyspace: Keyspace, key: string, count: number): void {
  const { streamGroups: groups, nowMs } = keyspace;
  const k = fromLatin1(key);
  groups.create(k, 0, k.length, fromLatin1('group'), 0, 5, idAt(0), 0);
  groups.createConsumer(k, 0, k.length, fromLatin1('consumer'), 0, 8, nowMs);
  groups.deliver(k, 0, k.length, count, false, nowMs);
}

/** Applies one random change to a stream. The key must exist, be open and match the model. */
export function changeStream(
  keyspace: Keyspace,
  random: Prng,
  key: string,
  model: ModelStream,
  text: string,
): void {
  const { streams } = keyspace;
  const k = fromLatin1(key);
  const ids = [...model.entries.keys()];
  const choice = random.below(100);
  if (choice < 40) {
    model.lastId += 1 + random.below(3);
    model.entriesAdded++;
    model.entries.set(model.lastId, `field,${text}`);
    addEntry(keyspace, key, model.lastId, text);
  } else if (choice < 50) {
    const id = ids[random.below(ids.length)] ?? random.below(1000);
    same(streams.delete(k, 0, k.length, idAt(id)), model.entries.delete(id));
    if (ids.includes(id)) model.maxDeletedId = Math.max(model.maxDeletedId, id);
  } else if (choice < 56) {
    const exactly = random.chance(0.5);
    const maxLength = Math.max(0, ids.length - random.below(random.chance(0.1) ? 500 : 20));
    const minId = ids[ids.length - maxLength] ?? model.lastId + 1;
    const limit = random.chance(0.5) ? { maxLength } : { minId: idAt(minId) };
    const count = streams.trim(k, 0, k.length, limit, exactly, 0);
    if (exactly) same(count, ids.length - maxLength);
    for (const id of ids.slice(0, count)) model.entries.delete(id);
  } else if (choice < 58) {
    // Reset the last ID to that of the last entry, so that IDs are reused.
    model.lastId = ids.at(-1) ?? 0;
    model.entriesAdded += random.below(3);
    const { lastId, entriesAdded, maxDeletedId } = model;
    streams.setIds(k, 0, k.length, idAt(lastId), entriesAdded, idAt(maxDeletedId));
  } else {
    changeGroup(keyspace, random, k, model);
  }
}

function changeGroup(keyspace: Keyspace, random: Prng, k: Uint8Array, model: ModelStream): void {
  const { streamGroups: groups, nowMs } = keyspace;
  const name = `g${random.below(3)}`;
  const group = model.groups.get(name);
  const isThere = groups.find(fromLatin1(name), 0, 2);
  same(isThere, group !== undefined);
  if (group === undefined) {
    const lastId = random.chance(0.5) ? 0 : model.lastId;
    const made = groups.create(k, 0, k.length, fromLatin1(name), 0, 2, idAt(lastId), -1);
    same(made, true);
    const made2 = { lastId, entriesRead: -1, consumers: new Set<string>(), pending: new Map() };
    model.groups.set(name, made2);
    return;
  }
  const choice = random.below(100);
  if (choice < 2) {
    groups.destroy(k, 0, k.length);
    model.groups.delete(name);
    return;
  }
  if (choice < 6) {
    group.lastId = random.below(model.lastId + 1);
    group.entriesRead = random.below(5) - 1;
    groups.setId(k, 0, k.length, idAt(group.lastId), group.entriesRead);
    return;
  }
  const consumer = `c${random.below(4)}`;
  const isNew = groups.createConsumer(k, 0, k.length, fromLatin1(consumer), 0, 2, nowMs);
  same(isNew, !group.consumers.has(consumer));
  group.consumers.add(consumer);
  const pendingIds = [...group.pending.keys()];
  const some = pendingIds[random.below(pendingIds.length)] ?? random.below(100);
  if (choice < 9) {
    const own = [...group.pending].filter(([, held]) => held.consumer === consumer);
    same(groups.deleteConsumer(k, 0, k.length), own.length);
    group.consumers.delete(consumer);
    for (const [id] of own) group.pending.delete(id);
  } else if (choice < 50) {
    const ids = [...model.entries.keys()].filter((id) => id > group.lastId);
    const count = Math.min(ids.length, random.below(12));
    const acknowledged = random.chance(0.1);
    groups.deliver(k, 0, k.length, count, acknowledged, nowMs);
    for (const id of ids.slice(0, count)) {
      group.lastId = id;
      if (!acknowledged) group.pending.set(id, { consumer, atMs: nowMs, count: 1 });
    }
    // The model does not predict this value; the command tests compare it with Redis.
    group.entriesRead = groups.entriesRead;
  } else if (choice < 65) {
    const id = random.chance(0.9) ? some : random.below(model.lastId + 1);
    const held = { consumer, atMs: nowMs - 5, count: random.below(200) };
    groups.assignPending(k, 0, k.length, idAt(id), held.atMs, held.count);
    group.pending.set(id, held);
  } else {
    same(groups.acknowledge(k, 0, k.length, idAt(some)), group.pending.delete(some));
  }
}

function same<T>(got: T, expected: T): void {
  invariant(got === expected, `${String(got)}, not ${String(expected)}`);
}
