/**
 * Checks that no change bypasses a change capture, and that its keys are protected. It compares each key's content
 * before and after a unit, so it depends neither on key specs nor on the effects from which events are made.
 */
import { ByteReader, fromLatin1, latin1 } from '#base/bytes.ts';
import type { ByteRange } from '#base/byte-range.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import { KEY_READ } from '#protocol/acl/selector.ts';
import type { User } from '#protocol/acl/users.ts';
import { Captures } from '#storage/keyspace/capture/captures.ts';
import { Outboxes } from '#storage/keyspace/capture/outboxes.ts';
import { CaptureStream } from '#storage/keyspace/capture/stream.ts';
import { clientNameOf } from '#storage/keyspace/databases.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { EffectReader } from '#storage/keyspace/effects/reader.ts';
import { Store } from '#storage/keyspace/store.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import { captureOf } from '../../sim/capture/events.ts';

export const CAPTURES: readonly CaptureDefinition[] = [
  captureOf({ name: 'all', maxBytes: 256 << 10, maxValueBytes: 100, partitions: 2 }),
  captureOf({
    name: 'secrets',
    prefixes: ['secret:'],
    groups: ['idle'],
    maxBytes: 4 << 10,
    whenFull: 'Refuse',
  }),
];
export const STREAMS = ['__changes__:all:0', '__changes__:all:1', '__changes__:secrets:0'];
const ELEMENT_HEADER_BYTES = 13;
const GROUP_COMMANDS =
  /^(xack|xautoclaim|xclaim|xnack|xreadgroup|create|createconsumer|delconsumer|destroy|setid|synced)$/;

/** The content of the keys that the running unit has touched, by stored name, as it was before. */
const before = new WeakMap<Store, Map<string, string>>();
const stores = new WeakMap<object, Store>();
let report: (rule: string) => void = () => {};
let isFlushing = false;
let hasGap = false;

export function reportCaptureViolationsTo(listener: (rule: string) => void): void {
  report = listener;
}

/** Returns the rule that a command breaks by looking up or changing this key, or null. */
export function checkReservedKey(
  captures: Captures,
  user: User,
  command: string,
  key: string,
  isChange: boolean,
): string | null {
  const definition = captures.definitions.find(({ name }) =>
    key.startsWith(`__changes__:${name}:`),
  );
  if (definition === undefined || captures.active.length < captures.definitions.length) return null;
  const isStream = STREAMS.includes(key);
  if (isChange)
    return isStream && GROUP_COMMANDS.test(command) ? null : 'only groups of a capture change';
  const sample = fromLatin1(isStream && definition.name === 'secrets' ? 'secret:k' : 'any');
  const mayRead = user.selectors.some((one) => one.allowsKey(sample, 0, sample.length, KEY_READ));
  return mayRead || command === 'emit' ? null : 'a reader of events may read their keys';
}

function contentOf(store: Store, record: number): string {
  if (record === 0) return '';
  const { reader } = store;
  reader.read(record, store.index.heap);
  const parts = [`${reader.type} ${reader.expiresAtMs}`];
  const add = (...ranges: (ByteRange | number)[]): void => {
    parts.push(ranges.map((one) => (typeof one === 'number' ? one : textOf(one))).join());
  };
  if (reader.isCold) return 'cold';
  DECLARATIONS[reader.type].visitElements(reader, {
    addString: (value) => add(value.length > 20_000 ? value.length : value),
    addSize: add,
    addField: add,
    addMember: add,
    addScored: add,
    addElement: add,
    addPart: add,
  });
  return parts.sort().join('\n');
}

function textOf({ bytes, start, end }: ByteRange): string {
  return latin1(bytes, start, end);
}

function remember(store: Store, record: number, isNew: boolean): void {
  const captures = store.captures as Captures | null;
  if (isFlushing || !store.recording || captures?.active.at(0)?.name.text !== 'all') return;
  stores.set(captures, store);
  store.reader.read(record, store.index.heap);
  const name = textOf(store.reader.key);
  const known = before.get(store) ?? new Map<string, string>();
  before.set(store, known);
  if (known.has(name) || name.includes('__changes__:')) return;
  known.set(name, isNew ? '' : contentOf(store, record));
}

/** Returns the keys in the events of the capture `all` among these effects. */
function eventKeysIn({ effects }: Store, start: number): Set<string> {
  const keys = new Set<string>();
  const effect = new EffectReader();
  for (effect.open(effects.bytes, start, effects.length); effect.next();) {
    const { op, bytes } = effect;
    const isEvent = op === EFFECT.streamAdd || op === EFFECT.listPush;
    if (!isEvent || !latin1(bytes, effect.keyStart, effect.keyEnd).includes(':all:')) continue;
    effect.openOperands();
    if (op === EFFECT.streamAdd) effect.readBytes();
    else effect.uint8();
    effect.readBytes();
    const at = effect.valueStart + (op === EFFECT.listPush ? ELEMENT_HEADER_BYTES : 0);
    if (at === effect.valueEnd) continue;
    const event = new ByteReader(bytes, at + 1, effect.valueEnd);
    for (let skipped = 0; skipped < 3; skipped++) event.skipShortBlock();
    keys.add(latin1(bytes, event.skipShortBlock(), event.at));
  }
  return keys;
}

const original = <T extends object, K extends keyof T>(prototype: T, name: K): T[K] =>
  prototype[name];
const beforeChange = original(Store.prototype, 'beforeChange');
const insert = original(Store.prototype, 'insert');
const flush = original(Captures.prototype, 'flush');
const configure = original(Captures.prototype, 'configure');
const markGap = original(Outboxes.prototype, 'markGap');
const deliver = original(CaptureStream.prototype, 'deliver');

Store.prototype.beforeChange = function () {
  remember(this, this.record, false);
  beforeChange.call(this);
};

Store.prototype.insert = function (record) {
  remember(this, record, true);
  insert.call(this, record);
};

Outboxes.prototype.markGap = function (slot, kind) {
  hasGap = true;
  markGap.call(this, slot, kind);
};

CaptureStream.prototype.deliver = function (event, start, end) {
  deliver.call(this, event, start, end);
  hasGap ||= this.state?.phase === 'gap';
};

Captures.prototype.configure = function (definitions, shard) {
  const store = stores.get(this);
  if (store !== undefined) before.delete(store);
  configure.call(this, definitions, shard);
};

Captures.prototype.flush = function (isUnit) {
  const store = stores.get(this);
  const start = store?.effects.length ?? 0;
  [isFlushing, hasGap] = [true, false];
  flush.call(this, isUnit);
  isFlushing = false;
  const known = store === undefined ? undefined : before.get(store);
  if (store === undefined || known === undefined) return;
  before.delete(store);
  if (hasGap || !store.recording) return;
  const keys = eventKeysIn(store, start);
  for (const [name, content] of known) {
    const now = contentOf(store, store.locateKeyUnchecked(fromLatin1(name), 0, name.length));
    if (now === content || (now !== '' && content !== '' && [now, content].includes('cold')))
      continue;
    if (!keys.has(clientNameOf(name) ?? '')) report(`a changed key has an event: ${name}`);
  }
  store.forget();
};
