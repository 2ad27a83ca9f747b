/**
 * A command that must not create garbage when a session runs it. Each case has setup commands that run once, the
 * measured command, and a limit on the average heap and buffer bytes per command. Add a case for each new hot command.
 */
export interface AllocationCase {
  readonly name: string;
  /** The user's permissions. Defaults to all permissions. */
  readonly accessString?: string;
  /** Selects the commands of this engine version instead of those of 7.2. */
  readonly engineVersion?: '7.3';
  /** A change capture records all keys, and its stream is small enough to be trimmed all the time. */
  readonly isCaptured?: true;
  readonly before: readonly (readonly string[])[];
  /** Returns the arguments of command number `i`. */
  readonly command: (i: number) => readonly string[];
  readonly maxBytes: number;
}

/**
 * The limit in bytes for a command that allocates nothing itself: its share (1/16) of an event-loop iteration and a
 * batch.
 */
const NOTHING = 24;
/** A time in milliseconds is not a small integer, so V8 allocates 16 bytes for it in each call that is not inlined. */
const TIMES = 80;

const START_HOTKEYS = ['HOTKEYS', 'START', 'METRICS', '2', 'CPU', 'NET'];
const KEYS = 64;
const VALUE = 'v'.repeat(64);

const key = (i: number): string => `key:${i % KEYS}`;
const everyKey = (command: (i: number) => string[]): string[][] =>
  Array.from({ length: KEYS }, (_, i) => command(i));

export const CASES: readonly AllocationCase[] = [
  { name: 'PING', before: [], command: () => ['PING'], maxBytes: NOTHING },
  {
    name: 'GET',
    before: everyKey((i) => ['SET', key(i), VALUE]),
    command: (i) => ['GET', key(i)],
    maxBytes: NOTHING,
  },
  {
    name: 'MGET',
    before: everyKey((i) => ['SET', `{k}${key(i)}`, VALUE]),
    command: (i) => ['MGET', `{k}${key(i)}`, `{k}${key(i + 1)}`, `{k}${key(i + 2)}`],
    maxBytes: NOTHING,
  },
  {
    name: 'GET of an absent key',
    before: [],
    command: (i) => ['GET', `absent:${i % KEYS}`],
    maxBytes: NOTHING,
  },
  {
    name: 'GET by a user with few permissions',
    accessString: '~other:* ~absent:* -@all +get +set',
    before: [],
    command: (i) => ['GET', `absent:${i % KEYS}`],
    maxBytes: NOTHING,
  },
  {
    name: 'SET',
    before: everyKey((i) => ['SET', key(i), VALUE]),
    command: (i) => ['SET', key(i), VALUE],
    maxBytes: NOTHING,
  },
  {
    name: 'EVAL of a GET',
    before: everyKey((i) => ['SET', key(i), VALUE]),
    command: (i) => ['EVAL', "return redis.call('GET', KEYS[1])", '1', key(i)],
    maxBytes: NOTHING,
  },
  {
    name: 'INCR',
    before: [],
    command: (i) => ['INCR', `count:${i % KEYS}`],
    maxBytes: NOTHING,
  },
  {
    name: 'SETBIT and GETBIT',
    before: everyKey((i) => ['SETBIT', `bits:${i}`, '1000', '1']),
    command: (i) =>
      i % 3 === 0
        ? ['GETBIT', `bits:${i % KEYS}`, '77']
        : ['SETBIT', `bits:${i % KEYS}`, '77', `${i & 1}`],
    maxBytes: NOTHING,
  },
  {
    name: 'PFADD',
    before: [],
    command: (i) => (i % 3 === 0 ? ['DEL', 'visitors'] : ['PFADD', 'visitors', `visitor:${i}`]),
    // A third of the commands create the key again.
    maxBytes: 2 * NOTHING,
  },
  {
    name: 'HSET',
    before: everyKey((i) => ['HSET', `hash:${i}`, 'field', VALUE]),
    command: (i) => ['HSET', `hash:${i % KEYS}`, 'field', VALUE],
    maxBytes: NOTHING,
  },
  {
    name: 'HGET',
    before: everyKey((i) => ['HSET', `hash:${i}`, 'field', VALUE]),
    command: (i) => ['HGET', `hash:${i % KEYS}`, 'field'],
    maxBytes: NOTHING,
  },
  {
    name: 'LPUSH and RPOP',
    before: everyKey((i) => ['RPUSH', `list:${i}`, VALUE, VALUE]),
    command: (i) => (i % 2 === 0 ? ['LPUSH', 'list:0', VALUE] : ['RPOP', 'list:0']),
    maxBytes: NOTHING,
  },
  {
    name: 'SADD',
    before: [],
    command: (i) => ['SADD', `set:${i % 4}`, `member:${i % KEYS}`],
    maxBytes: NOTHING,
  },
  {
    name: 'ZADD',
    before: [],
    command: (i) => ['ZADD', `zset:${i % 4}`, String(i), `member:${i % KEYS}`],
    maxBytes: NOTHING,
  },
  {
    name: 'ZSCORE',
    before: everyKey((i) => ['ZADD', 'zset', String(i * 1.5), `member:${i}`]),
    command: (i) => ['ZSCORE', 'zset', `member:${i % KEYS}`],
    maxBytes: NOTHING,
  },
  {
    name: 'HINCRBY',
    before: [],
    command: (i) => ['HINCRBY', `counts:${i % KEYS}`, 'field', '7'],
    maxBytes: NOTHING,
  },
  {
    name: 'DEL and SET',
    before: [],
    command: (i) => (i % 2 === 0 ? ['SET', 'gone', VALUE] : ['DEL', 'gone']),
    maxBytes: NOTHING,
  },
  {
    name: 'SET with an expiry',
    before: [],
    command: (i) => ['SET', key(i), VALUE, 'PX', '100000'],
    maxBytes: TIMES,
  },
  {
    name: 'XADD',
    before: [],
    command: (i) => ['XADD', `stream:${i % 4}`, 'MAXLEN', '~', '1000', '*', 'field', VALUE],
    maxBytes: TIMES + NOTHING,
  },
  {
    name: 'XRANGE',
    before: everyKey((i) => ['XADD', 'stream', `${i + 1}-0`, 'field', VALUE]),
    command: (i) => ['XRANGE', 'stream', String(i % KEYS), '+', 'COUNT', '5'],
    maxBytes: TIMES,
  },
  {
    name: 'XADD and XREADGROUP',
    before: [['XGROUP', 'CREATE', 'stream', 'group', '0', 'MKSTREAM']],
    command: (i) =>
      i % 2 === 0
        ? ['XADD', 'stream', '*', 'field', VALUE]
        : ['XREADGROUP', 'GROUP', 'group', 'consumer', 'COUNT', '1', 'STREAMS', 'stream', '>'],
    maxBytes: TIMES + NOTHING,
  },
  {
    name: 'GET after HOTKEYS STOP',
    engineVersion: '7.3',
    before: [START_HOTKEYS, ['GET', 'key'], ['HOTKEYS', 'STOP']],
    command: (i) => ['GET', key(i)],
    maxBytes: NOTHING,
  },
  {
    name: 'GET while HOTKEYS measures',
    engineVersion: '7.3',
    before: [START_HOTKEYS],
    command: (i) => ['GET', key(i)],
    maxBytes: TIMES,
  },
  {
    name: 'SET with a change capture',
    isCaptured: true,
    before: [],
    command: (i) => ['SET', key(i), VALUE],
    maxBytes: TIMES,
  },
];
