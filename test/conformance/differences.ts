/**
 * Where an oracle answers otherwise than Redis 7.2, which we are. A difference that is not in this table fails
 * the tests.
 */
import type { Line } from './draw.ts';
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

function withoutRedis(error: string): string {
  return error
    .toLowerCase()
    .replace(/lua redis lib |redis /, '')
    .replace('redis.', 'server.');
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
    why: '7.2 keeps a small set of texts as a listpack; 7.0 had intsets and hashtables only',
    applies: (line, ours, theirs) =>
      isEncoding(line) && /listpack/.test(ours) && /hashtable/.test(theirs),
  },
  {
    oracle: 'redis-server',
    why: '7.2 knows ZRANK WITHSCORE; 7.0 took one member and nothing else',
    applies: (line, _ours, theirs) =>
      /^z(rev)?rank$/i.test(line[0]) &&
      line.length > 3 &&
      theirs.startsWith('-ERR wrong number of arguments'),
  },
  ...ORACLE_NAMES.map((oracle) => ({
    oracle,
    why: 'of several libraries or functions that are there any may be named',
    applies: (line: Line, ours: string, theirs: string) =>
      /^function$/i.test(line[0]) &&
      /^-ERR (Function|Library) \S+ already exists/.test(ours) &&
      ours.split(' ', 2)[1] === theirs.split(' ', 2)[1] &&
      theirs.endsWith(' already exists\r\n'),
  })),
  {
    oracle: 'valkey-server',
    why: 'what scripts are told there does not speak of Redis',
    applies: (_line, ours, theirs) =>
      ours.startsWith('-') && withoutRedis(ours) === theirs.toLowerCase(),
  },
  ...ORACLE_NAMES.map((oracle) => ({
    oracle,
    why: 'SORT of a small sorted set makes a skiplist of it there; here reading changes nothing',
    applies: (line: Line, ours: string, theirs: string) =>
      isEncoding(line) && /listpack/.test(ours) && /skiplist/.test(theirs),
  })),
  ...ORACLE_NAMES.map((oracle) => ({
    oracle,
    why: 'SORT there takes the range error of an earlier command in the same turn for its own',
    applies: (line: Line, ours: string, theirs: string) =>
      /^sort(_ro)?$/i.test(line[0]) &&
      ours.startsWith('*') &&
      theirs.startsWith("-ERR One or more scores can't be converted"),
  })),
  {
    oracle: 'redis-server',
    why: '7.2 refuses the one rank whose opposite is no 64-bit integer',
    applies: (line, ours) =>
      /^lpos$/i.test(line[0]) &&
      line.includes('-9223372036854775808') &&
      ours.startsWith('-ERR value is out of range, value must between'),
  },
  {
    oracle: 'redis-server',
    why: '7.2 names command and id when there are not as many ids as streams',
    applies: (line, ours, theirs) =>
      /^xread/i.test(line[0]) &&
      ours.startsWith('-ERR Unbalanced') &&
      theirs.startsWith('-ERR Unbalanced XREAD'),
  },
  {
    oracle: 'redis-server',
    why: '7.2 makes a consumer that gets nothing, too, and knows when one last got something',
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
    why: '8.0 reads cursors by string2ull, up to 7.2 strtoul did: spaces, signs, nothing at all',
    applies: (line, ours, theirs) => {
      const cursor = /^scan$/i.test(line[0]) ? line[1] : line[2];
      const [our, their] = [ours, theirs].map((reply) => reply.startsWith('-ERR invalid cursor'));
      return /^.?scan$/i.test(line[0]) && !/^\d+$/.test(cursor) && our !== their;
    },
  },
  {
    oracle: 'valkey-server',
    why: '8.0 lets SORT look up keys of the same slot, and says so when it does not',
    applies: (line, ours, theirs) =>
      /^sort(_ro)?$/i.test(line[0]) &&
      /^-ERR (BY|GET) option of SORT denied/.test(ours) &&
      /^-ERR (BY|GET) option of SORT denied/.test(theirs),
  },
  {
    oracle: 'valkey-server',
    why: '8.0 refuses a TYPE that is none; up to 7.2 no key is of it',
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
    why: '8.0 takes + for the last entry in XREAD, and says why XREADGROUP does not',
    applies: (line, ours) =>
      /^xread(group)?$/i.test(line[0]) &&
      line.includes('+') &&
      ours.startsWith('-ERR Invalid stream ID'),
  },
  {
    oracle: 'valkey-server',
    why: '8.0 goes back from the start of a skiplist by a negative offset; up to 7.2 nothing is found',
    applies: (line, ours) =>
      /^z(rev)?range/i.test(line[0]) && /limit,-\d/i.test(line.join(',')) && ours.startsWith('*0'),
  },
  {
    oracle: 'redis-server',
    why: '7.2 reads the range of BITCOUNT and BITPOS before it looks for the key',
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
    why: 'SETBIT, BITFIELD and PFCOUNT copy a string there though they change nothing; here it stays',
    applies: (line: Line, ours: string, theirs: string) =>
      isEncoding(line) && /embstr|int/.test(ours) && /raw/.test(theirs),
  })),
  ...ORACLE_NAMES.map((oracle) => ({
    oracle,
    why: 'with COUNT the order of equal distances is by chance there; here it is that of the scores',
    applies: (line: Line, ours: string, theirs: string) =>
      /^geo(radius|search)/i.test(line[0]) &&
      /,count,/i.test(line.join(',')) &&
      Array.from(ours).sort().join('') === Array.from(theirs).sort().join(''),
  })),
  ...ORACLE_NAMES.map((oracle) => ({
    oracle,
    why: 'so it is with who is within COUNT: in seed 6123 this asks for one of twelve members at one place',
    applies: (line: Line) =>
      line.join(' ') ===
      'GEORADIUS_RO {t}f -122.00194708448835 36.99603220554534 66848.68084266782 mi asc COUNT 1',
  })),
];

/** Is it known, and why, that the oracle's reply is another than ours? */
export function isKnownDifference(
  oracle: OracleName,
  line: Line,
  ours: string,
  theirs: string,
): boolean {
  return DIFFERENCES.some((one) => one.oracle === oracle && one.applies(line, ours, theirs));
}
