/**
 * Lists the commands that Holdfast implements from Redis and Valkey releases after 7.2. They are available only in
 * clusters with engine version 7.3 or later. A command that is also in the main table (table.ts), such as SET, is a
 * variant with new options.
 */
import { laterBitop } from './bitmap/bitop.ts';
import { laterCluster } from './cluster/cluster.ts';
import { clusterscan } from './cluster/clusterscan.ts';
import { laterClient } from './connection/client.ts';
import { hexpire, hexpireat, hpexpire, hpexpireat } from './hash/hexpire.ts';
import { hgetdel } from './hash/hgetdel.ts';
import { hgetex } from './hash/hgetex.ts';
import { hpersist } from './hash/hpersist.ts';
import { hscanWithNoValues } from './hash/hscan.ts';
import { hsetex } from './hash/hsetex.ts';
import { hexpiretime, hpexpiretime, hpttl, httl } from './hash/httl.ts';
import { blmovem, lmovem } from './list/lmovem.ts';
import { laterScript } from './scripting/script.ts';
import { hotkeys } from './server/hot-keys/hotkeys.ts';
import { zscanWithNoScores } from './sorted-set/zscan.ts';
import type { CommandSpec } from './spec.ts';
import { xackdel } from './stream/xackdel.ts';
import { xaddWithPolicies } from './stream/xadd.ts';
import { xdelex } from './stream/xdelex.ts';
import { xnack } from './stream/xnack.ts';
import { xreadWithLastEntry } from './stream/xread.ts';
import { xtrimWithPolicies } from './stream/xtrim.ts';
import { delex } from './string/delex.ts';
import { delifeq } from './string/delifeq.ts';
import { digest } from './string/digest.ts';
import { increx } from './string/increx.ts';
import { msetex } from './string/msetex.ts';
import { setWithComparison } from './string/set-with-comparison.ts';

export const POST_7_2_COMMANDS: readonly CommandSpec[] = [
  laterBitop,
  laterClient,
  laterCluster,
  clusterscan,
  laterScript,
  hotkeys,
  setWithComparison,
  msetex,
  delifeq,
  delex,
  digest,
  increx,
  lmovem,
  blmovem,
  xackdel,
  xaddWithPolicies,
  xdelex,
  xnack,
  xtrimWithPolicies,
  xreadWithLastEntry,
  zscanWithNoScores,
  hscanWithNoValues,
  hexpire,
  hpexpire,
  hexpireat,
  hpexpireat,
  httl,
  hpttl,
  hexpiretime,
  hpexpiretime,
  hpersist,
  hgetex,
  hsetex,
  hgetdel,
];
