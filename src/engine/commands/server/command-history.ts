/**
 * The version history that COMMAND DOCS returns: for each full command name, the Redis versions and what they added.
 */

type Changes = readonly (readonly [since: string, change: string])[];

const MANY: Changes = [['2.4.0', 'Accepts any number of elements.']];
const TIMEOUT: Changes = [['6.0.0', 'Accepts a fractional timeout.']];
const CONDITIONS: Changes = [['7.0.0', 'Accepts NX, XX, GT and LT.']];
const FLUSH_MODES: Changes = [
  ['4.0.0', 'Accepts ASYNC.'],
  ['6.2.0', 'Accepts SYNC.'],
];
const UNITS: Changes = [['7.0.0', 'Accepts units in uppercase.']];
const GEORADIUS_CHANGES: Changes = [['6.2.0', 'Accepts ANY with COUNT.'], ...UNITS];
const COUNT: Changes = [['6.2.0', 'Accepts a count.']];
const ABSENT: Changes = [['2.8.0', 'Returns -2 for a missing key.']];
const BITS: Changes = [['7.0.0', 'Accepts BYTE and BIT.']];
const EXCLUSIVE: Changes = [['6.2.0', 'Accepts exclusive range bounds.']];
const ENTRIES_READ: Changes = [['7.0.0', 'Accepts ENTRIESREAD.']];
const SCORE_OF_RANK: Changes = [['7.2.0', 'Accepts WITHSCORE.']];

export const COMMAND_HISTORY: Readonly<Record<string, Changes>> = {
  'acl|getuser': [
    ['6.2.0', 'Returns channel patterns.'],
    ['7.0.0', 'Returns selectors, and formats keys and channels as ACL rules.'],
  ],
  'acl|log': [['7.2.0', 'Returns entry-id, timestamp-created and timestamp-last-updated.']],
  auth: [['6.0.0', 'Accepts a user name.']],
  bgsave: [['3.2.2', 'Accepts SCHEDULE.']],
  bitcount: BITS,
  bitpos: BITS,
  blpop: TIMEOUT,
  brpop: TIMEOUT,
  brpoplpush: TIMEOUT,
  bzpopmax: TIMEOUT,
  bzpopmin: TIMEOUT,
  'client|kill': [
    ['2.8.12', 'Accepts filters as option-value pairs.'],
    ['2.8.12', 'Accepts ID.'],
    ['3.2.0', 'Accepts the type MASTER.'],
    ['5.0.0', 'Accepts the type REPLICA as an alias of SLAVE.'],
    ['6.2.0', 'Accepts LADDR.'],
  ],
  'client|list': [
    ['2.8.12', 'Returns the id field.'],
    ['5.0.0', 'Accepts TYPE.'],
    ['6.0.0', 'Returns the user field.'],
    ['6.2.0', 'Accepts ID, and returns the argv-mem, tot-mem, laddr and redir fields.'],
    ['7.0.0', 'Returns the resp, multi-mem, rbs and rbp fields.'],
    ['7.0.3', 'Returns the ssub field.'],
  ],
  'client|pause': [['6.2.0', 'Accepts WRITE and ALL.']],
  'cluster|slots': [
    ['4.0.0', 'Returns node IDs.'],
    ['7.0.0', 'Returns additional names and addresses of nodes.'],
  ],
  'command|info': [['7.0.0', 'Accepts subcommand names.']],
  'config|get': [['7.0.0', 'Accepts several patterns.']],
  'config|set': [['7.0.0', 'Accepts several settings.']],
  exists: [['3.0.3', 'Accepts several keys.']],
  expire: CONDITIONS,
  expireat: CONDITIONS,
  flushall: FLUSH_MODES,
  flushdb: FLUSH_MODES,
  geoadd: [['6.2.0', 'Accepts CH, NX and XX.']],
  georadius: GEORADIUS_CHANGES,
  georadius_ro: GEORADIUS_CHANGES,
  georadiusbymember: GEORADIUS_CHANGES,
  georadiusbymember_ro: GEORADIUS_CHANGES,
  geosearch: UNITS,
  geosearchstore: UNITS,
  hdel: MANY,
  hello: [['6.2.0', 'Makes the protocol version optional.']],
  hset: [['4.0.0', 'Accepts several fields.']],
  info: [['7.0.0', 'Accepts several sections.']],
  lpop: COUNT,
  lpush: MANY,
  lpushx: [['4.0.0', 'Accepts several elements.']],
  pexpire: CONDITIONS,
  pexpireat: CONDITIONS,
  pttl: ABSENT,
  renamenx: [['3.2.0', 'Allows the source and destination to be the same key.']],
  restore: [
    ['3.0.0', 'Accepts REPLACE.'],
    ['5.0.0', 'Accepts ABSTTL.'],
    ['5.0.0', 'Accepts IDLETIME and FREQ.'],
  ],
  rpop: COUNT,
  rpush: MANY,
  rpushx: [['4.0.0', 'Accepts several elements.']],
  sadd: MANY,
  scan: [['6.0.0', 'Accepts TYPE.']],
  'script|flush': [['6.2.0', 'Accepts ASYNC and SYNC.']],
  set: [
    ['2.6.12', 'Accepts EX, PX, NX and XX.'],
    ['6.0.0', 'Accepts KEEPTTL.'],
    ['6.2.0', 'Accepts GET, EXAT and PXAT.'],
    ['7.0.0', 'Accepts NX together with GET.'],
  ],
  'slowlog|get': [['4.0.0', 'Returns the address and name of the client.']],
  spop: [['3.2.0', 'Accepts a count.']],
  srandmember: [['2.6.0', 'Accepts a count.']],
  srem: MANY,
  ttl: ABSENT,
  xadd: [
    ['6.2.0', 'Accepts NOMKSTREAM, MINID and LIMIT.'],
    ['7.0.0', 'Accepts an ID that specifies only the time.'],
  ],
  xautoclaim: [['7.0.0', 'Returns the IDs of deleted entries, which are no longer pending.']],
  'xgroup|create': ENTRIES_READ,
  'xgroup|setid': ENTRIES_READ,
  'xinfo|consumers': [['7.2.0', 'Returns the inactive field.']],
  'xinfo|groups': [['7.0.0', 'Returns the entries-read and lag fields.']],
  'xinfo|stream': [
    ['6.0.0', 'Accepts FULL.'],
    ['7.0.0', 'Reports added and deleted entries, and how far each group has read.'],
    [
      '7.2.0',
      'Returns the active-time of consumers; seen-time is now the time of the last attempt.',
    ],
  ],
  xpending: [['6.2.0', 'Accepts IDLE and exclusive range bounds.']],
  xrange: EXCLUSIVE,
  xrevrange: EXCLUSIVE,
  xsetid: [['7.0.0', 'Accepts ENTRIESADDED and MAXDELETEDID.']],
  xtrim: [['6.2.0', 'Accepts MINID and LIMIT.']],
  zadd: [
    ['2.4.0', 'Accepts any number of elements.'],
    ['3.0.2', 'Accepts XX, NX, CH and INCR.'],
    ['6.2.0', 'Accepts GT and LT.'],
  ],
  zrange: [['6.2.0', 'Accepts REV, BYSCORE, BYLEX and LIMIT.']],
  zrangebyscore: [['2.0.0', 'Accepts WITHSCORES.']],
  zrank: SCORE_OF_RANK,
  zrem: MANY,
  zrevrangebyscore: [['2.1.6', 'Accepts exclusive range bounds.']],
  zrevrank: SCORE_OF_RANK,
};
