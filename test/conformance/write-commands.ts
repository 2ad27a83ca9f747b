/** Lists a successful call of every write command, with the options that make a primary rewrite it for its replicas. */

const split = (text: string): string[][] =>
  text
    .trim()
    .split(/\s*[;\n]\s*/)
    .map((command) => command.split(' '));

export const WRITES = [
  ...split(`
    SET gone 1; FLUSHALL; SELECT 3; SET gone 1; FLUSHDB ASYNC; SET kept 1; SWAPDB 3 4; SELECT 0
    SET a 1 EX 9000 GET; SET a 2 XX KEEPTTL; SETNX b 1; SETEX c 9000 1; PSETEX d 9000000 1; GETSET b 2; APPEND b 3
    INCR a; INCRBY a 5; DECR a; DECRBY a 2; INCRBYFLOAT a 0.1; SETRANGE b 5 x; MSET e 1 f 2 g 3 i 4; MSETNX j 1 k 2
    GETEX e EX 9000; GETEX d PERSIST; GETDEL f; EXPIRE g 9000 NX; PEXPIRE g 9900000 GT; EXPIREAT i 4000000000
    PEXPIREAT j 4000000000000; PERSIST j; EXPIRE k -1; SET past 1 PXAT 1; COPY a a2; COPY a a DB 2; MOVE c 1
    RENAME a2 a3; RENAMENX a3 a4; MSET m 1 n 2; DEL m; UNLINK n
    SETBIT bits 9 1; BITFIELD bits OVERFLOW SAT INCRBY u8 0 7 GET u4 0; BITOP XOR bits2 bits b
    PFADD p a b c; PFCOUNT p; PFADD p2 d; PFMERGE p3 p p2; PFDEBUG TODENSE p2
    RPUSH l 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; LPUSH l 0; LPUSHX l 21; RPUSHX l 22; LSET l 9 50
    LINSERT l BEFORE 50 49; LREM l 1 7; LTRIM l 1 -1; LPOP l; RPOP l 2; BLPOP l 1; BRPOP l 1; RPOPLPUSH l l2
    BRPOPLPUSH l l2 1; LMOVE l l2 LEFT RIGHT; BLMOVE l l2 LEFT LEFT 1; LMPOP 1 l LEFT COUNT 2; BLMPOP 1 1 l RIGHT
    SORT l DESC STORE l3; SADD s a b c d e f g h i j; SREM s a; SMOVE s s2 b; SPOP s; SPOP s 2; SUNIONSTORE s3 s s2
    SINTERSTORE s4 s s3; SDIFFSTORE s5 s3 s; SPOP s2 9; SORT s BY nosort STORE l4
    HSET h a 1 b 2; HMSET h c 3; HSETNX h d 4; HINCRBY h a 2; HINCRBYFLOAT h b 0.1; HDEL h c
    ZADD z 1 a 2 b 3 c 4 d 5 e 6 f 7 g 8 h 9 i 10 j 11 k 12 l; ZADD z GT INCR 0.1 f; ZINCRBY z 0.2 f; ZREM z a
    ZPOPMIN z; ZPOPMAX z; BZPOPMIN z 1; BZPOPMAX z 1; ZMPOP 1 z MIN; BZMPOP 1 1 z MAX; ZRANGESTORE z2 z 0 2
    ZUNIONSTORE z3 2 z z2 WEIGHTS 0.1 3; ZINTERSTORE z4 2 z z2; ZDIFFSTORE z5 2 z z2; ZREMRANGEBYRANK z 0 0
    ZREMRANGEBYSCORE z 7 7; ZADD z6 0 a 0 b; ZREMRANGEBYLEX z6 - [a
    GEOADD geo 13 38 a 15 37 b; GEORADIUS geo 15 37 500 km STORE geo2; GEORADIUSBYMEMBER geo a 9 km STORE geo3
    GEOSEARCHSTORE geo4 geo FROMMEMBER a BYRADIUS 500 km
    XADD x 1 f v; XADD x 2 f v; XADD x 3 f v; XADD x 4 f v; XADD x 4-* f v; XADD x MAXLEN ~ 2 LIMIT 10 * f v
    XADD x NOMKSTREAM MINID ~ 1 * f v; XTRIM x MINID 2; XGROUP CREATE x g 0; XGROUP CREATECONSUMER x g idle
    XREADGROUP GROUP g c COUNT 3 STREAMS x >; XACK x g 2; XCLAIM x g d 0 3; XDEL x 4; XAUTOCLAIM x g e 0 0
    XREADGROUP GROUP g n NOACK STREAMS x >; XGROUP DELCONSUMER x g d; XGROUP CREATE x2 g $ MKSTREAM; XADD x2 1 f v
    XGROUP SETID x2 g $; XTRIM x2 MAXLEN ~ 0 LIMIT 100; XSETID x2 9; XGROUP CREATE x2 g2 0; XGROUP DESTROY x2 g2
    MULTI; INCR t; SELECT 5; INCR t; SELECT 0; EXEC; PUBLISH channel 1; SPUBLISH channel 1; FUNCTION FLUSH; SCRIPT FLUSH`),
  ['EVAL', "redis.call('INCR', 't') redis.call('SPOP', 's')", '0'],
  [
    'FUNCTION',
    'LOAD',
    "#!lua name=lib\nredis.register_function('f', function() redis.call('INCR', 't') end)",
  ],
  ['FCALL', 'f', '0'],
];

/** Each of the newest servers has only some of these commands. */
export const NEWER_WRITES = split(`
  HSET nh a 1 b 2 c 3 d 4 e 5 f 6 g 7; HEXPIRE nh 9000 NX FIELDS 2 a none; HPEXPIRE nh 9000000 FIELDS 1 b
  HEXPIREAT nh 4000000000 FIELDS 1 c; HPEXPIREAT nh 1 FIELDS 1 d; HPERSIST nh FIELDS 1 b; HINCRBYFLOAT nh a 0.5
  HINCRBY nh c 1; HGETEX nh EX 9000 FIELDS 1 e; HGETEX nh PERSIST FIELDS 1 c; HGETDEL nh FIELDS 1 f
  HSETEX nh FNX EX 9000 FIELDS 1 i 1; HSETEX nh KEEPTTL FIELDS 1 i 2; HSETEX nh PXAT 1 FIELDS 1 g 1
  MSETEX 2 na 1 nb 2 NX EX 9000; MSET nc 1 nd 1 ne 1; SET nc 2 IFEQ 1; DELEX nd IFEQ 1; DELIFEQ ne 1
  XADD nx 1 f v; XADD nx 2 f v; XADD nx 3 f v; XGROUP CREATE nx g 0; XREADGROUP GROUP g c STREAMS nx >
  XACKDEL nx g ACKED IDS 1 1; XDELEX nx DELREF IDS 1 2
  XADD nt 1 f v; XGROUP CREATE nt g 0; XREADGROUP GROUP g c STREAMS nt >; XTRIM nt MAXLEN 0; INCREX ni BYINT 2 EX 9000
  XADD nn 1 f v; XADD nn 2 f v; XGROUP CREATE nn g 0; XREADGROUP GROUP g c STREAMS nn >; XNACK nn g FAIL IDS 1 2
  XACK nn g 1; XADD nn ACKED MAXLEN 1 3 f v
  MSET b1 holdfast b2 redis b3 valkey-server; BITOP DIFF bd b1 b2 b3; BITOP DIFF bd2 b3 b2 none; BITOP DIFF1 be b2 b1 b3
  BITOP DIFF1 be2 none b1; BITOP ANDOR bf b1 b2 b3; BITOP ANDOR bf2 b3 b2; BITOP ONE bg b1 b2 b3 none b1; BITOP ONE b1 b1 b2
  ZADD c1 7 x 8 y; SADD c2 x z; ZADD c3 5 x 6 y 9 z; ZUNIONSTORE cu 3 c1 c2 c3 WEIGHTS 2 3 5 AGGREGATE COUNT
  ZINTERSTORE ci 3 c1 c2 c3 WEIGHTS 2 3 5 AGGREGATE COUNT
  RPUSH nl a b c d e; LMOVEM nl nm LEFT RIGHT COUNT 2 OBO; BLMOVEM nl nm RIGHT LEFT 0.01 EXACTLY 2 BULK`);
