/**
 * What happens to keys, for whoever listens to it (`notify-keyspace-events`): each event has Redis' name, and is told
 * at the moment and in the order in which Redis tells it.
 *
 * The keyspace itself tells `new`, `expired` and `keymiss`; a command tells its own by `commands/notify.ts`. While
 * nobody has asked for events, one costs one comparison.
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

/** Told on the channel of the key. */
const BY_KEY = 1 << 12;
/** Told on the channel of the event. */
const BY_EVENT = 1 << 13;
const LETTERS: Readonly<Record<string, number>> = { ...CLASSES, K: BY_KEY, E: BY_EVENT };
/** What `A` stands for: all but what is new and what was missed. */
const ALL = CLASSES.n - 1;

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
  new: 'n',
  keymiss: 'm',
} as const satisfies Readonly<Record<string, keyof typeof CLASSES>>;

export type KeyEvent = keyof typeof CLASS_OF;

/** Takes an event on the key bytes[start, end), which are not kept. */
export type KeyEventTaker = (
  event: KeyEvent,
  bytes: Uint8Array,
  start: number,
  end: number,
) => void;

/** The setting as one number; undefined when a letter is no class. */
export function parseEventClasses(text: string): number | undefined {
  let flags = 0;
  for (const letter of text) {
    if (letter === 'A') flags |= ALL;
    else if (Object.hasOwn(LETTERS, letter)) flags |= LETTERS[letter];
    else return undefined;
  }
  return flags;
}

/** The setting as Redis shows it, which beside `A` leaves out `n`. */
export function formatEventClasses(flags: number): string {
  const whole = (flags & ALL) === ALL;
  let text = whole ? 'A' : '';
  for (const letter of whole ? 'KEm' : 'g$lshzxetdnKEm') {
    if ((flags & LETTERS[letter]) !== 0) text += letter;
  }
  return text;
}

export class KeyEvents {
  /** Classes of events that are told; 0 for none. */
  classes = 0;
  /** Who is told. */
  taker: KeyEventTaker = () => {};
  /** A key was deleted to be made anew by the same command: that is no new key. */
  replacing = false;
  #flags = 0;

  /** As {@link parseEventClasses} reads it. */
  get flags(): number {
    return this.#flags;
  }

  set flags(flags: number) {
    this.#flags = flags;
    const isTold = (flags & (BY_KEY | BY_EVENT)) !== 0;
    this.classes = isTold ? flags & (ALL | CLASSES.n | CLASSES.m) : 0;
  }

  /** Events are told on the channel of their key. */
  get byKey(): boolean {
    return (this.#flags & BY_KEY) !== 0;
  }

  /** Events are told on the channel of their name. */
  get byEvent(): boolean {
    return (this.#flags & BY_EVENT) !== 0;
  }

  /** Tells of an event on the key bytes[start, end). Ask {@link classes} first, so that nothing is done for nobody. */
  raise(event: KeyEvent, bytes: Uint8Array, start: number, end: number): void {
    if ((this.classes & CLASSES[CLASS_OF[event]]) !== 0) this.taker(event, bytes, start, end);
  }
}
