/**
 * The list of all commands, which command-index.ts indexes. To add a command, create its file and add it to this list.
 */
import { type EngineVersion, isAtLeast } from '#base/engine-version.ts';
import { bitcount } from './bitmap/bitcount.ts';
import { bitfield } from './bitmap/bitfield.ts';
import { bitfieldRo } from './bitmap/bitfield-ro.ts';
import { bitop } from './bitmap/bitop.ts';
import { bitpos } from './bitmap/bitpos.ts';
import { getbit } from './bitmap/getbit.ts';
import { setbit } from './bitmap/setbit.ts';
import { asking } from './cluster/asking.ts';
import { cluster } from './cluster/cluster.ts';
import { readonly } from './cluster/readonly.ts';
import { readwrite } from './cluster/readwrite.ts';
import { auth } from './connection/auth.ts';
import { client } from './connection/client.ts';
import { echo } from './connection/echo.ts';
import { hello } from './connection/hello.ts';
import { ping } from './connection/ping.ts';
import { quit } from './connection/quit.ts';
import { reset } from './connection/reset.ts';
import { select } from './connection/select.ts';
import { defineCommand } from './define.ts';
import { copy } from './generic/copy.ts';
import { dbsize } from './generic/dbsize.ts';
import { del, unlink } from './generic/del.ts';
import { dump } from './generic/dump.ts';
import { exists } from './generic/exists.ts';
import { expire, expireat, pexpire, pexpireat } from './generic/expire.ts';
import { capture } from './capture/capture.ts';
import { flushall, flushdb } from './generic/flush.ts';
import { keys } from './generic/keys.ts';
import { move } from './generic/move.ts';
import { object } from './generic/object.ts';
import { persist } from './generic/persist.ts';
import { randomkey } from './generic/randomkey.ts';
import { rename } from './generic/rename.ts';
import { renamenx } from './generic/renamenx.ts';
import { restore } from './generic/restore.ts';
import { scan } from './generic/scan.ts';
import { sort } from './generic/sort.ts';
import { sortRo } from './generic/sort-ro.ts';
import { swapdb } from './generic/swapdb.ts';
import { touch } from './generic/touch.ts';
import { expiretime, pexpiretime, pttl, ttl } from './generic/ttl.ts';
import { type } from './generic/type.ts';
import { wait } from './generic/wait.ts';
import { waitaof } from './generic/waitaof.ts';
import { geoadd } from './geo/geoadd.ts';
import { geodist } from './geo/geodist.ts';
import { geohash } from './geo/geohash.ts';
import { geopos } from './geo/geopos.ts';
import { georadius, georadiusbymember, georadiusbymemberRo, georadiusRo } from './geo/georadius.ts';
import { geosearch } from './geo/geosearch.ts';
import { geosearchstore } from './geo/geosearchstore.ts';
import { hdel } from './hash/hdel.ts';
import { hexists } from './hash/hexists.ts';
import { hget } from './hash/hget.ts';
import { hgetall, hkeys, hvals } from './hash/hgetall.ts';
import { hincrby } from './hash/hincrby.ts';
import { hincrbyfloat } from './hash/hincrbyfloat.ts';
import { hlen } from './hash/hlen.ts';
import { hmget } from './hash/hmget.ts';
import { hrandfield } from './hash/hrandfield.ts';
import { hscan } from './hash/hscan.ts';
import { hmset, hset } from './hash/hset.ts';
import { hsetnx } from './hash/hsetnx.ts';
import { hstrlen } from './hash/hstrlen.ts';
import { pfadd } from './hyperloglog/pfadd.ts';
import { pfcount } from './hyperloglog/pfcount.ts';
import { pfdebug } from './hyperloglog/pfdebug.ts';
import { pfmerge } from './hyperloglog/pfmerge.ts';
import { pfselftest } from './hyperloglog/pfselftest.ts';
import { BLOOM_COMMANDS } from './bloom/table.ts';
import { JSON_COMMANDS } from './json/table.ts';
import { blmove } from './list/blmove.ts';
import { blmpop } from './list/blmpop.ts';
import { blpop, brpop } from './list/blocking-pop.ts';
import { brpoplpush } from './list/brpoplpush.ts';
import { lindex } from './list/lindex.ts';
import { linsert } from './list/linsert.ts';
import { llen } from './list/llen.ts';
import { lmove } from './list/lmove.ts';
import { lmpop } from './list/lmpop.ts';
import { lpos } from './list/lpos.ts';
import { lrange } from './list/lrange.ts';
import { lrem } from './list/lrem.ts';
import { lset } from './list/lset.ts';
import { ltrim } from './list/ltrim.ts';
import { lpop, rpop } from './list/pop.ts';
import { lpush, lpushx, rpush, rpushx } from './list/push.ts';
import { rpoplpush } from './list/rpoplpush.ts';
import { POST_7_2_COMMANDS } from './post-7.2-commands.ts';
import { publish } from './pubsub/publish.ts';
import { pubsub } from './pubsub/pubsub.ts';
import { spublish } from './pubsub/spublish.ts';
import {
  psubscribe,
  punsubscribe,
  ssubscribe,
  subscribe,
  sunsubscribe,
  unsubscribe,
} from './pubsub/subscribe.ts';
import { evalReadOnly, evalSha, evalShaReadOnly, evalText } from './scripting/eval.ts';
import { fcall, fcallReadOnly } from './scripting/fcall.ts';
import { functions } from './scripting/function.ts';
import { script } from './scripting/script.ts';
import { acl } from './server/acl.ts';
import { command } from './server/command.ts';
import { config } from './server/config.ts';
import { debug } from './server/debug.ts';
import { info } from './server/info.ts';
import { lastsave } from './server/lastsave.ts';
import { latency } from './server/latency.ts';
import { lolwut } from './server/lolwut.ts';
import { memory } from './server/memory.ts';
import { SEARCH_COMMANDS } from './search/table.ts';
import { modules } from './server/module.ts';
import { monitor } from './server/monitor.ts';
import { role } from './server/role.ts';
import { bgrewriteaof, bgsave, save } from './server/saving.ts';
import { slowlog } from './server/slowlog.ts';
import { time } from './server/time.ts';
import { sdiff, sdiffstore, sinter, sinterstore, sunion, sunionstore } from './set/combine.ts';
import { sadd } from './set/sadd.ts';
import { scard } from './set/scard.ts';
import { sintercard } from './set/sintercard.ts';
import { sismember } from './set/sismember.ts';
import { smembers } from './set/smembers.ts';
import { smismember } from './set/smismember.ts';
import { smove } from './set/smove.ts';
import { spop } from './set/spop.ts';
import { srandmember } from './set/srandmember.ts';
import { srem } from './set/srem.ts';
import { sscan } from './set/sscan.ts';
import { bzpopmax, bzpopmin } from './sorted-set/blocking-pop.ts';
import { bzmpop } from './sorted-set/bzmpop.ts';
import {
  zdiff,
  zdiffstore,
  zinter,
  zinterstore,
  zunion,
  zunionstore,
} from './sorted-set/combine.ts';
import { zadd } from './sorted-set/zadd.ts';
import { zcard } from './sorted-set/zcard.ts';
import { zcount } from './sorted-set/zcount.ts';
import { zincrby } from './sorted-set/zincrby.ts';
import { zintercard } from './sorted-set/zintercard.ts';
import { zlexcount } from './sorted-set/zlexcount.ts';
import { zmpop } from './sorted-set/zmpop.ts';
import { zmscore } from './sorted-set/zmscore.ts';
import { zpopmax, zpopmin } from './sorted-set/zpop.ts';
import { zrandmember } from './sorted-set/zrandmember.ts';
import {
  zrangebylex,
  zrangebyscore,
  zrevrange,
  zrevrangebylex,
  zrevrangebyscore,
} from './sorted-set/zrange-variants.ts';
import { zrange } from './sorted-set/zrange.ts';
import { zrangestore } from './sorted-set/zrangestore.ts';
import { zrank, zrevrank } from './sorted-set/zrank.ts';
import { zrem } from './sorted-set/zrem.ts';
import { zremrangebylex, zremrangebyrank, zremrangebyscore } from './sorted-set/zremrange.ts';
import { zscan } from './sorted-set/zscan.ts';
import { zscore } from './sorted-set/zscore.ts';
import type { CommandSpec } from './spec.ts';
import { xack } from './stream/xack.ts';
import { xadd } from './stream/xadd.ts';
import { xautoclaim } from './stream/xautoclaim.ts';
import { xclaim } from './stream/xclaim.ts';
import { xdel } from './stream/xdel.ts';
import { xgroup } from './stream/xgroup.ts';
import { xinfo } from './stream/xinfo.ts';
import { xlen } from './stream/xlen.ts';
import { xpending } from './stream/xpending.ts';
import { xrange, xrevrange } from './stream/xrange.ts';
import { xread } from './stream/xread.ts';
import { xreadgroup } from './stream/xreadgroup.ts';
import { xsetid } from './stream/xsetid.ts';
import { xtrim } from './stream/xtrim.ts';
import { append } from './string/append.ts';
import { get } from './string/get.ts';
import { getdel } from './string/getdel.ts';
import { getex } from './string/getex.ts';
import { getrange, substr } from './string/getrange.ts';
import { getset } from './string/getset.ts';
import { decr, decrby, incr, incrby } from './string/incr.ts';
import { incrbyfloat } from './string/incrbyfloat.ts';
import { lcs } from './string/lcs.ts';
import { mget } from './string/mget.ts';
import { mset } from './string/mset.ts';
import { msetnx } from './string/msetnx.ts';
import { set } from './string/set.ts';
import { psetex, setex } from './string/setex.ts';
import { setnx } from './string/setnx.ts';
import { setrange } from './string/setrange.ts';
import { strlen } from './string/strlen.ts';
import { discard } from './transactions/discard.ts';
import { exec } from './transactions/exec.ts';
import { multi } from './transactions/multi.ts';
import { unwatch } from './transactions/unwatch.ts';
import { watch } from './transactions/watch.ts';

/** Every command, in groups. */
export const COMMANDS: readonly CommandSpec[] = [
  // connection
  auth,
  client,
  echo,
  hello,
  ping,
  quit,
  reset,
  select,
  // transactions
  discard,
  exec,
  multi,
  unwatch,
  watch,
  // pub/sub
  psubscribe,
  publish,
  pubsub,
  punsubscribe,
  spublish,
  ssubscribe,
  subscribe,
  sunsubscribe,
  unsubscribe,
  // server
  acl,
  command,
  config,
  debug,
  info,
  lastsave,
  latency,
  lolwut,
  memory,
  modules,
  ...SEARCH_COMMANDS,
  monitor,
  role,
  bgrewriteaof,
  bgsave,
  save,
  slowlog,
  time,
  // scripting
  evalText,
  evalReadOnly,
  evalSha,
  evalShaReadOnly,
  fcall,
  fcallReadOnly,
  functions,
  script,
  // cluster
  asking,
  cluster,
  readonly,
  readwrite,
  // generic
  del,
  unlink,
  exists,
  swapdb,
  touch,
  type,
  expire,
  pexpire,
  expireat,
  pexpireat,
  ttl,
  pttl,
  expiretime,
  pexpiretime,
  persist,
  rename,
  renamenx,
  copy,
  dump,
  restore,
  move,
  keys,
  scan,
  randomkey,
  dbsize,
  flushall,
  flushdb,
  capture,
  object,
  sort,
  sortRo,
  wait,
  waitaof,
  // string
  get,
  set,
  setnx,
  setex,
  psetex,
  getset,
  getdel,
  getex,
  mget,
  mset,
  msetnx,
  xack,
  xadd,
  xautoclaim,
  xclaim,
  xdel,
  xgroup,
  xinfo,
  xlen,
  xpending,
  xrange,
  xread,
  xreadgroup,
  xrevrange,
  xsetid,
  xtrim,
  append,
  strlen,
  incr,
  decr,
  incrby,
  decrby,
  incrbyfloat,
  getrange,
  substr,
  setrange,
  lcs,
  // bitmap
  setbit,
  getbit,
  bitcount,
  bitpos,
  bitop,
  bitfield,
  bitfieldRo,
  // hash
  hset,
  hmset,
  hsetnx,
  hget,
  hmget,
  hgetall,
  hkeys,
  hvals,
  hdel,
  hlen,
  hexists,
  hstrlen,
  hincrby,
  hincrbyfloat,
  hrandfield,
  hscan,
  // list
  blpop,
  brpop,
  blmove,
  brpoplpush,
  blmpop,
  lpush,
  rpush,
  lpushx,
  rpushx,
  lpop,
  rpop,
  llen,
  lrange,
  lindex,
  lset,
  linsert,
  lrem,
  ltrim,
  lpos,
  lmove,
  rpoplpush,
  lmpop,
  // set
  sadd,
  srem,
  sismember,
  smismember,
  scard,
  smembers,
  spop,
  srandmember,
  smove,
  sscan,
  sinter,
  sinterstore,
  sintercard,
  sunion,
  sunionstore,
  sdiff,
  sdiffstore,
  // sorted set
  bzpopmin,
  bzpopmax,
  bzmpop,
  zadd,
  zincrby,
  zrem,
  zcard,
  zcount,
  zlexcount,
  zscore,
  zmscore,
  zrank,
  zrevrank,
  zrange,
  zrangestore,
  zrevrange,
  zrangebyscore,
  zrevrangebyscore,
  zrangebylex,
  zrevrangebylex,
  zremrangebyrank,
  zremrangebyscore,
  zremrangebylex,
  zpopmin,
  zpopmax,
  zmpop,
  zrandmember,
  zscan,
  zunion,
  zunionstore,
  zinter,
  zinterstore,
  zintercard,
  zdiff,
  zdiffstore,
  // geo
  geoadd,
  geodist,
  geohash,
  geopos,
  geosearch,
  geosearchstore,
  georadius,
  georadiusRo,
  georadiusbymember,
  georadiusbymemberRo,
  // hyperloglog
  pfadd,
  pfcount,
  pfmerge,
  pfdebug,
  pfselftest,
  ...JSON_COMMANDS,
  ...BLOOM_COMMANDS,
];

/**
 * Returns the commands that a member accepts. Test-only commands are included only if `testing` is true, and commands
 * added after 7.2 only from level 7.3.
 */
export function admittedCommands(
  testing: boolean,
  level: EngineVersion = '7.2',
): readonly CommandSpec[] {
  const later = new Map(
    isAtLeast(level, '7.3') ? POST_7_2_COMMANDS.map((spec) => [spec.name, spec]) : [],
  );
  const known = COMMANDS.filter(({ name, forTests }) => {
    return !later.has(name) && (testing || forTests !== true);
  });
  const all = [...known, ...later.values()];
  return testing ? all : all.map(withoutTestSubcommands);
}

function withoutTestSubcommands(spec: CommandSpec): CommandSpec {
  const { subcommands = [] } = spec;
  const kept = subcommands.filter(({ forTests }) => forTests !== true);
  return kept.length === subcommands.length ? spec : defineCommand({ ...spec, subcommands: kept });
}
