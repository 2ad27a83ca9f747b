/**
 * Lists the known cases in which a reference server (Redis 7.0 or Valkey 8.0) replies differently from Holdfast, which
 * implements Redis 7.2. Any difference that is not listed fails the tests.
 */
import { KEYS, type Line } from './draw.ts';
import { infoAsIn70 } from './families/streams.ts';
import type { OracleName } from './oracles.ts';
import { parseReply } from './reply-parser.ts';

interface Difference {
  readonly oracle: OracleName;
  readonly why: string;
  readonly applies: (line: Line, ours: string, theirs: string) => boolean;
}

const ORACLE_NAMES = ['redis-server', 'valkey-server'] as const;

const isEncoding = (line: Line): boolean => /^object encoding$/i.test(`${line[0]} ${line[1]}`);

const hasNegativeOffset = (line: Line): boolean => /limit,-\d/i.test(line.join(','));

function withoutRedis(error: string): string {
  return error
    .toLowerCase()
    .replace(/lua redis lib |redis /, '')
    .replace('redis.', 'server.');
}

/** Describes an array reply, with each string that has a zero byte cut there. */
function upToZeroBytes(reply: string): string {
  return JSON.stringify(parseReply(reply), (_, value: unknown) =>
    typeof value === 'string' && value.includes('\0')
      ? value.slice(value.indexOf('\n'), value.indexOf('\0'))
      : value,
  );
}

const DIFFERENCES: readonly Difference[] = [
  {
    oracle: 'redis-server',
    why: '7.2 keeps a short list as one listpack; 7.0 had quicklists only',
    applies: (line, ours, theirs) =>
      isEncoding(line) && /listpack/.test(ours) && /quicklist/.test(theirs),
  },
  {
    oracle: 'redis-server',
    why: '7.2 stores a small set of strings as a listpack; 7.0 has only intsets and hashtables',
    applies: (line, ours, theirs) =>
      isEncoding(line) && /listpack/.test(ours) && /hashtable/.test(theirs),
  },
  {
    oracle: 'redis-server',
    why: '7.2 supports ZRANK WITHSCORE; 7.0 accepts only a member',
    applies: (line, _ours, theirs) =>
      /^z(rev)?rank$/i.test(line[0]) &&
      line.length > 3 &&
      theirs.startsWith('-ERR wrong number of arguments'),
  },
  ...ORACLE_NAMES.map((oracle) => ({
    oracle,
    why: 'if several libraries or functions already exist, the error may name any of them',
    applies: (line: Line, ours: string, theirs: string) =>
      /^function$/i.test(line[0]) &&
      /^-ERR (Function|Library) \S+ already exists/.test(ours) &&
      ours.split(' ', 2)[1] === theirs.split(' ', 2)[1] &&
      theirs.endsWith(' already exists\r\n'),
  })),
  {
    oracle: 'valkey-server',
    why: 'script errors in Valkey do not mention Redis',
    applies: (_line, ours, theirs) =>
      ours.startsWith('-') && withoutRedis(ours) === theirs.toLowerCase(),
  },
  ...ORACLE_NAMES.map((oracle) => ({
    oracle,
    why: 'SORT converts a small sorted set to a skiplist in Redis; in Holdfast, reads change nothing',
    applies: (line: Line, ours: string, theirs: string) =>
      isEncoding(line) && /listpack/.test(ours) && /skiplist/.test(theirs),
  })),
  ...ORACLE_NAMES.map((oracle) => ({
    oracle,
    why: 'SORT in Redis may report the range error of an earlier command in the same iteration',
    applies: (line: Line, ours: string, theirs: string) =>
      /^sort(_ro)?$/i.test(line[0]) &&
      ours.startsWith('*') &&
      theirs.startsWith("-ERR One or more scores can't be converted"),
  })),
  ...ORACLE_NAMES.map((oracle) => ({
    oracle,
    why: 'SORT ALPHA in Redis compares only up to a zero byte, and leaves the order of such ties unspecified',
    applies: (line: Line, ours: string, theirs: string) =>
      /^sort(_ro)?$/i.test(line[0]) &&
      line.some((word) => /^alpha$/i.test(word)) &&
      ours.startsWith('*') &&
      upToZeroBytes(ours) === upToZeroBytes(theirs),
  })),
  {
    oracle: 'redis-server',
    why: '7.2 refuses the one rank whose negation does not fit in 64 bits',
    applies: (line, ours) =>
      /^lpos$/i.test(line[0]) &&
      line.includes('-9223372036854775808') &&
      ours.startsWith('-ERR value is out of range, value must between'),
  },
  {
    oracle: 'redis-server',
    why: '7.2 names the command and the special ID if the numbers of IDs and streams differ',
    applies: (line, ours, theirs) =>
      /^xread/i.test(line[0]) &&
      ours.startsWith('-ERR Unbalanced') &&
      theirs.startsWith('-ERR Unbalanced XREAD'),
  },
  {
    oracle: 'redis-server',
    why: '7.2 creates a consumer even if it reads nothing, and records its last successful read',
    applies: (line, ours, theirs) => {
      const name = `${line[0]} ${line[1]}`.toLowerCase();
      if (name === 'xgroup createconsumer') return ours === ':0\r\n' && theirs === ':1\r\n';
      if (!name.startsWith('xinfo ') || ours.startsWith('-') || theirs.startsWith('-'))
        return false;
      const [our, their] = [ours, theirs].map((reply) => infoAsIn70(parseReply(reply)));
      return JSON.stringify(our) === JSON.stringify(their);
    },
  },
  {
    oracle: 'valkey-server',
    why: '8.0 parses cursors with string2ull; 7.2 uses strtoul, which accepts spaces, signs and empty input',
    applies: (line, ours, theirs) => {
      const cursor = /^scan$/i.test(line[0]) ? line[1] : line[2];
      const [our, their] = [ours, theirs].map((reply) => reply.startsWith('-ERR invalid cursor'));
      return /^.?scan$/i.test(line[0]) && !/^\d+$/.test(cursor) && our !== their;
    },
  },
  {
    oracle: 'valkey-server',
    why: '8.0 lets SORT look up keys in the same slot, and words its refusal differently',
    applies: (line, ours, theirs) =>
      /^sort(_ro)?$/i.test(line[0]) &&
      /^-ERR (BY|GET) option of SORT denied/.test(ours) &&
      /^-ERR (BY|GET) option of SORT denied/.test(theirs),
  },
  {
    oracle: 'valkey-server',
    why: '8.0 refuses an unknown TYPE; in 7.2 it matches no key',
    applies: (line, ours, theirs) =>
      /^scan$/i.test(line[0]) &&
      /^(\*|-ERR syntax error)/.test(ours) &&
      theirs.startsWith('-ERR unknown type name'),
  },
  {
    oracle: 'redis-server',
    why: '7.2 has one database in cluster mode; 7.0 had 16, of which 15 were refused',
    applies: (line, ours) =>
      /^copy$/i.test(line[0]) && ours.startsWith('-ERR DB index is out of range'),
  },
  {
    oracle: 'valkey-server',
    why: '8.0 accepts + for the last entry in XREAD, and has a specific error for it in XREADGROUP',
    applies: (line, ours) =>
      /^xread(group)?$/i.test(line[0]) &&
      line.includes('+') &&
      ours.startsWith('-ERR Invalid stream ID'),
  },
  {
    oracle: 'valkey-server',
    why: '8.0 moves backward in a skiplist for a negative offset; 7.2 returns nothing',
    applies: (line, ours) =>
      /^z(rev)?range/i.test(line[0]) && hasNegativeOffset(line) && ours.startsWith('*0'),
  },
  {
    oracle: 'redis-server',
    why: '7.2 parses the range of BITCOUNT and BITPOS before it looks up the key',
    applies: (line, ours) => /^bit(count|pos)$/i.test(line[0]) && /^-ERR (value|synt)/.test(ours),
  },
  {
    oracle: 'valkey-server',
    why: '8.0 lets BITCOUNT have a start without an end',
    applies: (line, ours) =>
      /^bitcount$/i.test(line[0]) && line.length === 3 && ours.startsWith('-ERR syntax error'),
  },
  ...ORACLE_NAMES.map((oracle) => ({
    oracle,
    why: 'SETBIT, BITFIELD and PFCOUNT change the encoding in Redis even if the value is unchanged',
    applies: (line: Line, ours: string, theirs: string) =>
      isEncoding(line) && /embstr|int/.test(ours) && /raw/.test(theirs),
  })),
  ...ORACLE_NAMES.map((oracle) => ({
    oracle,
    why: 'with COUNT, Redis orders equal distances arbitrarily; Holdfast orders them by score',
    applies: (line: Line, ours: string, theirs: string) =>
      /^geo(radius|search)/i.test(line[0]) &&
      /,count,/i.test(line.join(',')) &&
      Array.from(ours).sort().join('') === Array.from(theirs).sort().join(''),
  })),
];

/** Returns whether the difference between Holdfast's reply and the reference server's is listed above. */
export function isKnownDifference(
  oracle: OracleName,
  line: Line,
  ours: string,
  theirs: string,
): boolean {
  return DIFFERENCES.some((one) => one.oracle === oracle && one.applies(line, ours, theirs));
}

/** Returns true if the command would store a listed difference, after which the data could not be compared. */
export function storesDifference(oracle: OracleName, line: Line): boolean {
  return oracle === 'valkey-server' && /^zrangestore$/i.test(line[0]) && hasNegativeOffset(line);
}

/**
 * With three or more sources, SDIFFSTORE in Redis may copy the first set and then remove members, which keeps that
 * set's encoding. SUNIONSTORE then re-encodes the result on both sides, after TTL has compared its expiry.
 */
export function withSettledEncoding(line: Line): Line[] {
  const mayCopy = /^sdiffstore$/i.test(line[0]) && line.length > 4;
  return mayCopy ? [line, ['TTL', line[1]], ['SUNIONSTORE', line[1], line[1]]] : [line];
}

/**
 * If SET has an expiry time in the past, Valkey 8.0 deletes the key at once. Redis and Holdfast count it in DBSIZE
 * until a lookup or active expiry removes it, so EXISTS removes such keys first.
 */
export function withSettledExpiry(line: Line): Line[] {
  return /^dbsize$/i.test(line[0]) ? [['EXISTS', ...KEYS], line] : [line];
}

/**
 * Valkey 8.0.1 accepts a sparse HyperLogLog with a run after its last register, and may then write. Redis and Holdfast
 * refuse it, so only Redis is the oracle for corrupted HyperLogLogs.
 */
export function mayAcceptCorruption(oracle: OracleName, ours: string): boolean {
  return oracle === 'valkey-server' && ours.startsWith('-INVALIDOBJ');
}
