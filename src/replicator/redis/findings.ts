/** The rules of the preflight check. Sizes are estimates, so only a large excess is an error. */
import { countSlots } from '#clients/redis/discovery.ts';
import type { Info } from '#clients/redis/info.ts';
import { DEFAULTS as BLOOM } from '#engine/commands/bloom/options.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { DATABASE_COUNT } from '#storage/keyspace/databases.ts';
import type { ReplicatorConfig } from '#protocol/replicator/config.ts';
import type { Finding } from '#protocol/replicator/status.ts';
import { isAtLeast, NEWEST_ENGINE_VERSION } from '#base/engine-version.ts';
import { commonSlots, type Slots, type SourceShard } from './discovery.ts';

export interface InspectedShard extends SourceShard {
  readonly info: Info;
  /** The commands that have succeeded since the statistics were reset. */
  readonly commands: readonly { readonly name: string; readonly flags: readonly string[] }[];
  readonly isMovingSlots: boolean;
  /** The settings `bf-*`. Empty if the server lacks them or forbids CONFIG GET. */
  readonly bloomSettings: readonly (readonly string[])[];
  /** '' if the login may replicate. */
  readonly replicationRefusal: string;
}

export interface PreflightTarget
  extends Pick<ReplicatorConfig, 'maxmemoryBytes' | 'maxResidentBytes'> {
  readonly clusterMode: boolean;
  readonly engineVersion: string;
  readonly cluster: { readonly shards: readonly { readonly slots: Slots }[] };
}

const MIB = 2 ** 20;
/** A cold key takes about this much memory with a name of 20 bytes. */
const COLD_KEY_BYTES = 80;
const MIN_BACKLOG_BYTES = 64 * MIB;
/** The newest minor versions whose RDB files and replication streams are tested. */
const NEWEST_VERSIONS = { redis_version: [8, 10], valkey_version: [9, 1] };
/** Modules that Holdfast implements, or that are part of the server. */
const EXPECTED_MODULES = new Set(['ReJSON', 'json', 'lua', 'vectorset', 'search']);
const BLOOM_DEFAULTS: ReadonlyMap<string, number> = new Map([
  ['bf-error-rate', BLOOM.errorRate],
  ['bf-initial-size', BLOOM.capacity],
  ['bf-expansion-factor', BLOOM.expansion],
]);
/** Servers and their tools send these commands; applications do not depend on them. */
const OPERATIONAL_COMMAND =
  /^(?:restore-asking|migrate|trimslots|ft\.internal_update|(?:cluster\||_ft\.|ft\._|search\.cluster).*)$/;
/** The target lacks this write command, but Redis replicates it as RESTORE. */
const REPLICATED_AS_RESTORE = 'himport|set';

const error = (code: string, message: string): Finding => ({ severity: 'error', code, message });
const warning = (code: string, message: string): Finding => ({
  severity: 'warning',
  code,
  message,
});
const mebibytes = (bytes: number): string => `${Math.ceil(bytes / MIB)} MiB`;

export function isSupportedVersion(info: Info): boolean {
  return Number.parseInt(info.text('redis_version'), 10) >= 7;
}

function isUntestedVersion(info: Info): boolean {
  return Object.entries(NEWEST_VERSIONS).some(([field, [newestMajor, newestMinor]]) => {
    const [major, minor] = info.text(field).split('.').map(Number);
    return major > newestMajor || (major === newestMajor && minor > newestMinor);
  });
}

/** Returns one finding for each code, so that the list stays short for a large cluster. */
export function evaluate(
  shards: readonly InspectedShard[],
  target: PreflightTarget,
  spoolBytes: number,
): Finding[] {
  const findings = [
    ...shards.flatMap((shard) => [
      ...checkServer(shard),
      ...checkLayout(shard, target),
      ...checkOptions(shard),
      ...checkBloomFilters(shard),
    ]),
    ...checkCommands(shards, target),
    ...checkSuggestions(shards),
    ...checkSize(shards, target, spoolBytes),
  ];
  return [...Map.groupBy(findings, ({ code }) => code).values()].map(([first]) => first);
}

function* checkServer({ address, info, replicationRefusal }: InspectedShard): Generator<Finding> {
  if (!isSupportedVersion(info)) {
    yield error(
      'UnsupportedVersion',
      `${address} is older than Redis 7.0; upgrade it, or use "holdfast copy"`,
    );
  }
  if (isUntestedVersion(info)) {
    yield warning(
      'UntestedVersion',
      `${address} is newer than the tested versions; an unknown command or format stops the following`,
    );
  }
  if (replicationRefusal !== '') {
    yield error(
      'ReplicationForbidden',
      `${replicationRefusal}; grant +psync +replconf, or use "holdfast copy" if the service forbids replication`,
    );
  }
  if (info.text('role') !== 'master')
    yield error('NotPrimary', `${address} is a replica; set host to its primary`);
  if (info.number('repl_backlog_size') < MIN_BACKLOG_BYTES) {
    yield warning(
      'SmallBacklog',
      `the backlog of ${address} holds only ${mebibytes(info.number('repl_backlog_size'))}; raise repl-backlog-size to cover several minutes of writes, or an interruption stops the following`,
    );
  }
  // The field exists only if the setting is in effect.
  if (info.text('min_slaves_good_slaves') !== '') {
    yield warning(
      'CountsAsReplica',
      `${address} sets min-replicas-to-write, and counts the replicator although it can never take over; raise that setting and the count in WAIT by 1 once the cluster follows, and lower them before the replicator stops`,
    );
  }
  if (info.number('hash_template_keys') > 0) {
    yield warning(
      'SharedFieldNames',
      `${info.number('hash_template_keys')} hashes of ${address} share their field names in templates; allow more memory on the target, which stores the names for each key`,
    );
  }
  const modules = info
    .rows('module')
    .map(({ name }) => name)
    .filter((name) => !EXPECTED_MODULES.has(name))
    .map((name) => (name === 'bf' ? 'bf (except for the Bloom filters of Redis)' : name));
  if (modules.length > 0) {
    yield warning(
      'ModulesLoaded',
      `${address} has the modules ${modules.join(', ')}; their values and write commands stop the following`,
    );
  }
}

function* checkLayout(shard: InspectedShard, target: PreflightTarget): Generator<Finding> {
  const { address, info, slots, commands } = shard;
  const isCluster = info.number('cluster_enabled') === 1;
  if (isCluster !== target.clusterMode) {
    yield error(
      'ModeMismatch',
      isCluster
        ? 'the source is a cluster; create the target with clusterMode: true'
        : 'the source is standalone, so its commands can span slots; create the target with clusterMode: false, and shard it after the promotion',
    );
  }
  const lastDatabase = isCluster ? 0 : DATABASE_COUNT - 1;
  const extra = info.rows('db').find(({ suffix }) => Number(suffix) > lastDatabase);
  if (extra !== undefined) {
    yield error(
      'UnsupportedDatabase',
      `${address} has keys in database ${extra.suffix}, but the target's last database is ${lastDatabase}; move or delete them`,
    );
  }
  if (shard.isMovingSlots)
    yield error('SlotsMoving', `${address} is moving slots; finish the resharding first`);
  const isSplit =
    target.cluster.shards.filter((one) => commonSlots(one.slots, slots).length > 0).length > 1;
  if (isCluster && isSplit && commands.some(({ name }) => /^(?:eval|fcall)/.test(name))) {
    yield warning(
      'CrossSlotScripts',
      'the source runs scripts, and the target assigns slots differently; check that each script uses the keys of only one slot',
    );
  }
}

/** The statistics show commands but not their options, so these findings are only warnings. */
function* checkOptions({ info, commands }: InspectedShard): Generator<Finding> {
  const uses = (command: string): boolean => commands.some(({ name }) => name === command);
  if (uses('sort') && info.number('cluster_enabled') === 0) {
    yield warning(
      'UnspecifiedOrder',
      'clients of the source use SORT; with BY, ALPHA and STORE, equal weights stop the following, because servers order them differently',
    );
  }
  if (uses('geosearchstore') && Number.parseInt(info.text('valkey_version'), 10) >= 9) {
    yield warning(
      'UnsupportedOptions',
      'clients of the source use GEOSEARCHSTORE; its option BYPOLYGON stops the following, because the target lacks it',
    );
  }
}

/** A replicated command gives the same filter only if the source has Redis' module and its defaults. */
function* checkBloomFilters(shard: InspectedShard): Generator<Finding> {
  const { address, info, commands, bloomSettings } = shard;
  const isUsed = commands.some(({ name }) => name.startsWith('bf.'));
  if (isUsed && info.text('valkey_version') !== '') {
    yield error(
      'ModulesInUse',
      `clients of ${address} use the Bloom filters of Valkey, whose hash function the target lacks; delete the filters, run CONFIG RESETSTAT on the source, and fill them again after the cutover`,
    );
  }
  for (const [name, value] of bloomSettings) {
    const expected = BLOOM_DEFAULTS.get(name);
    if (expected === undefined || Number(value) === expected) continue;
    yield (isUsed ? error : warning)(
      'UnsupportedSettings',
      `${address} sets ${name} to ${value}, so new Bloom filters would differ on the target; set it to ${expected}, and create filters with BF.RESERVE`,
    );
  }
}

function* checkCommands(
  shards: readonly InspectedShard[],
  { engineVersion }: PreflightTarget,
): Generator<Finding> {
  const newest = new CommandIndex(admittedCommands(false, NEWEST_ENGINE_VERSION));
  const available = isAtLeast(engineVersion, '7.3')
    ? newest
    : new CommandIndex(admittedCommands(false));
  const missing = shards
    .flatMap(({ commands }) => commands)
    .filter(
      ({ name, flags }) =>
        available.byName(name) === undefined &&
        !flags.includes('admin') &&
        !OPERATIONAL_COMMAND.test(name),
    );
  const groups = Map.groupBy(missing, ({ name, flags }) => {
    if (!flags.includes('write') || name === REPLICATED_AS_RESTORE) return 'UnsupportedReads';
    if (newest.byName(name) !== undefined) return 'EngineVersionTooOld';
    return flags.includes('module') ? 'ModulesInUse' : 'UnsupportedWrites';
  });
  for (const [code, commands] of groups) {
    const names = [...new Set(commands.map(({ name }) => name.toUpperCase()))].sort();
    const fault = `clients of the source have used ${names.join(', ')}, which the target lacks`;
    if (code === 'UnsupportedReads')
      yield warning(code, `${fault}; change them before the cutover`);
    else if (code === 'EngineVersionTooOld')
      yield error(code, `${fault}; set engineVersion to "7.3" or later`);
    else yield error(code, `${fault}; change them, then run CONFIG RESETSTAT on the source`);
  }
}

/** The target has the commands, but cannot read the keys that RediSearch creates with them. */
function* checkSuggestions(shards: readonly InspectedShard[]): Generator<Finding> {
  const names = shards.flatMap(({ commands }) => commands.map(({ name }) => name));
  if (!names.some((name) => name.startsWith('ft.sug'))) return;
  yield (names.includes('ft.sugadd') ? error : warning)(
    'SuggestionsInUse',
    'clients of the source use suggestions, whose keys (module type trietype0) and writes stop the following; delete these keys, run CONFIG RESETSTAT on the source, and add the suggestions again after the promotion',
  );
}

function coldKeyBytesOf(info: Info): number {
  return COLD_KEY_BYTES * info.rows('db').reduce((sum, row) => sum + Number(row['keys']), 0);
}

function* checkSize(
  shards: readonly InspectedShard[],
  target: PreflightTarget,
  spoolBytes: number,
): Generator<Finding> {
  const { maxmemoryBytes, maxResidentBytes = 0 } = target;
  const sharesOf = (bytesOf: (info: Info) => number): number[] =>
    target.cluster.shards.map(({ slots }) =>
      shards.reduce((sum, shard) => {
        const fraction = countSlots(commonSlots(shard.slots, slots)) / countSlots(shard.slots);
        return sum + fraction * bytesOf(shard.info);
      }, 0),
    );
  const shares = sharesOf((info) => info.number('used_memory_dataset'));
  const largest = Math.max(...shares);
  const keyBytes = Math.max(...sharesOf(coldKeyBytesOf));
  if (largest > 0.8 * maxmemoryBytes) {
    const finding = largest > 1.5 * maxmemoryBytes ? error : warning;
    const limit = maxResidentBytes > 0 ? 'dataTiering.capacity' : 'memory';
    yield finding(
      'TargetTooSmall',
      `a target shard would receive about ${mebibytes(largest)} and has ${mebibytes(maxmemoryBytes)} for keys; raise its ${limit}`,
    );
  }
  if (maxResidentBytes > 0 && keyBytes > 0.8 * maxResidentBytes) {
    const finding = keyBytes > 2 * maxResidentBytes ? error : warning;
    yield finding(
      'TargetTooSmall',
      `the keys of a target shard would take about ${mebibytes(keyBytes)} even with all values on disk, and its resident limit is ${mebibytes(maxResidentBytes)}; raise its memory`,
    );
  }
  const total = shares.reduce((sum, bytes) => sum + bytes, 0);
  if (total > 0.5 * spoolBytes) {
    const finding = total > 2 * spoolBytes ? error : warning;
    yield finding(
      'SpoolTooSmall',
      `the spool has ${mebibytes(spoolBytes)} for about ${mebibytes(total)} of data and all writes during the initial copy; raise spoolSize`,
    );
  }
}
