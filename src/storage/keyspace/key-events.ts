/**
 * Raises keyspace events (`notify-keyspace-events`), with the same names, timing and order as Redis.
 *
 * The keyspace itself raises the events that belong to no particular command, such as `new`, `expired`, `evicted` and
 * `keymiss`. Commands raise their own events through `commands/notify.ts`. While events are disabled, each event costs
 * one comparison.
 */

/** Classes of events, by their letters in the setting. */
const CLASSES = {
  g: 1 << 0,
  $: 1 << 1,
  l: 1 << 2,
  s: 1 << 3,
  h: 1 << 4,
  z: 1 << 5,
  x: 1 << 6,
  e: 1 << 7,
  t: 1 << 8,
  d: 1 << 9,
  n: 1 << 10,
  m: 1 << 11,
} as const;

/** Publish events on the key's channel (`K`). */
const BY_KEY = 1 << 12;
/** Publish events on the event's channel (`E`). */
const BY_EVENT = 1 << 13;
const LETTERS: Readonly<Record<string, number>> = { ...CLASSES, K: BY_KEY, E: BY_EVENT };
/** The classes that `A` enables: all except `n` (new) and `m` (key miss). */
const ALL = CLASSES.n - 1;

/** The events of modules are generic events in Valkey and module events in Redis, so either class enables them. */
const MASKS = { ...CLASSES, module: CLASSES.g | CLASSES.d } as const;

/** The class of each event. */
const CLASS_OF = {
  copy_to: 'g',
  del: 'g',
  expire: 'g',
  move_from: 'g',
  move_to: 'g',
  persist: 'g',
  rename_from: 'g',
  rename_to: 'g',
  restore: 'g',
  append: '$',
  incrby: '$',
  incrbyfloat: '$',
  pfadd: '$',
  set: '$',
  setbit: '$',
  setrange: '$',
  linsert: 'l',
  lpop: 'l',
  lpush: 'l',
  lrem: 'l',
  lset: 'l',
  ltrim: 'l',
  rpop: 'l',
  rpush: 'l',
  sortstore: 'l',
  sadd: 's',
  sdiffstore: 's',
  sinterstore: 's',
  spop: 's',
  srem: 's',
  sunionstore: 's',
  hdel: 'h',
  hexpire: 'h',
  hexpired: 'h',
  hincrby: 'h',
  hincrbyfloat: 'h',
  hpersist: 'h',
  hset: 'h',
  geosearchstore: 'z',
  georadiusstore: 'z',
  zadd: 'z',
  zdiffstore: 'z',
  zincr: 'z',
  zinterstore: 'z',
  zpopmax: 'z',
  zpopmin: 'z',
  zrangestore: 'z',
  zrem: 'z',
  zremrangebylex: 'z',
  zremrangebyrank: 'z',
  zremrangebyscore: 'z',
  zunionstore: 'z',
  expired: 'x',
  evicted: 'e',
  xadd: 't',
  xdel: 't',
  'xgroup-create': 't',
  'xgroup-createconsumer': 't',
  'xgroup-delconsumer': 't',
  'xgroup-destroy': 't',
  'xgroup-setid': 't',
  xsetid: 't',
  xtrim: 't',
  'json.arrappend': 'module',
  'json.arrinsert': 'module',
  'json.arrpop': 'module',
  'json.arrtrim': 'module',
  'json.clear': 'module',
  'json.del': 'module',
  'json.merge': 'module',
  'json.mset': 'module',
  'json.numincrby': 'module',
  'json.nummultby': 'module',
  'json.set': 'module',
  'json.strappend': 'module',
  'json.toggle': 'module',
  'bloom.add': 'module',
  'bloom.loadchunk': 'module',
  'bloom.reserve': 'module',
  new: 'n',
  keymiss: 'm',
} as const satisfies Readonly<Record<string, keyof typeof MASKS>>;

export type KeyEvent = keyof typeof CLASS_OF;

/** Receives an event on the key bytes[start, end). The bytes are valid only during the call. */
export type KeyEventListener = (
  event: KeyEvent,
  bytes: Uint8Array,
  start: number,
  end: number,
) => void;

/** Parses the setting into flags. Returns undefined if it contains an unknown letter. */
export function parseEventClasses(text: string): number | undefined {
  let flags = 0;
  for (const letter of text) {
    if (letter === 'A') flags |= ALL;
    else if (Object.hasOwn(LETTERS, letter)) flags |= LETTERS[letter];
    else return undefined;
  }
  return flags;
}

/** Formats the setting as Redis does, which omits `n` if `A` is set. */
export function formatEventClasses(flags: number): string {
  const whole = (flags & ALL) === ALL;
  let text = whole ? 'A' : '';
  for (const letter of whole ? 'KEm' : 'g$lshzxetdnKEm') {
    if ((flags & LETTERS[letter]) !== 0) text += letter;
  }
  return text;
}

export class KeyEvents {
  /** The enabled event classes; 0 for none. */
  classes = 0;
  /** Receives the enabled events. */
  listener: KeyEventListener = () => {};
  /** True if the running command deleted a key in order to recreate it. This suppresses the `new` event. */
  replacing = false;
  #flags = 0;

  /** The setting, as returned by {@link parseEventClasses}. */
  get flags(): number {
    return this.#flags;
  }

  set flags(flags: number) {
    this.#flags = flags;
    const isPublished = (flags & (BY_KEY | BY_EVENT)) !== 0;
    this.classes = isPublished ? flags & (ALL | CLASSES.n | CLASSES.m) : 0;
  }

  /** True if events are published on the channel of their key. */
  get byKey(): boolean {
    return (this.#flags & BY_KEY) !== 0;
  }

  /** True if events are published on the channel of their event name. */
  get byEvent(): boolean {
    return (this.#flags & BY_EVENT) !== 0;
  }

  /**
   * Raises an event on the key bytes[start, end). Check {@link classes} first to skip the work when events are
   * disabled.
   */
  raise(event: KeyEvent, bytes: Uint8Array, start: number, end: number): void {
    if ((this.classes & MASKS[CLASS_OF[event]]) !== 0) this.listener(event, bytes, start, end);
  }
}
