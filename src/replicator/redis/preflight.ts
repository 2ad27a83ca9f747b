/** Collects the state of a source for the preflight check, without changing it or starting a snapshot. */
import { type Connection, pairsOf } from '#clients/redis/connection.ts';
import { hasCode, orNull, ReplyError } from '#clients/redis/errors.ts';
import { Info } from '#clients/redis/info.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import type { Finding } from '#protocol/replicator/status.ts';
import { readDefinitions } from './definitions/read.ts';
import { discover, type SourceShard } from './discovery.ts';
import { withNode } from './endpoint.ts';
import {
  evaluate,
  type InspectedShard,
  isSupportedVersion,
  type PreflightTarget,
} from './findings.ts';

const NODE_PERMISSIONS = '+info +psync +replconf +command|info +cluster|slots +cluster|nodes';
const SENTINEL_PERMISSIONS =
  '+sentinel|get-master-addr-by-name +sentinel|sentinels +sentinel|master +sentinel|replicas';

export async function preflight(
  source: RedisSourceConfig,
  target: PreflightTarget,
): Promise<Finding[]> {
  try {
    const { shards } = await discover(source);
    const inspecting = shards.map((shard) =>
      withNode(source, shard.address, (connection) => inspect(connection, shard)),
    );
    const inspected = await Promise.all(inspecting);
    const findings = evaluate(inspected, target, source.spool.maxBytes);
    if (!inspected.every(({ info }) => isSupportedVersion(info))) return findings;
    const primaries = shards.map(({ address }) => address);
    return [...findings, ...(await readDefinitions(source, primaries, [])).findings];
  } catch (error) {
    const { message } = error as Error;
    const isLogin = error instanceof ReplyError && error.command === 'AUTH';
    const onSentinel =
      source.sentinel === null ? '' : `, and on each Sentinel ${SENTINEL_PERMISSIONS}`;
    const [code, fix] =
      isLogin || hasCode(error, 'NOAUTH', 'NOPERM')
        ? ['SourceDenied', `check the login, which needs ${NODE_PERMISSIONS}${onSentinel}`]
        : ['SourceUnreachable', 'check the host, port and TLS settings in spec.follow.redis'];
    return [{ severity: 'error', code, message: `${message}; ${fix}` }];
  }
}

async function inspect(connection: Connection, shard: SourceShard): Promise<InspectedShard> {
  const info = new Info(await connection.call(['INFO', 'everything']));
  const names = info
    .rows('cmdstat_')
    .filter(({ calls, failed_calls }) => calls !== failed_calls)
    .map(({ suffix }) => suffix.toLowerCase());
  const specs = await orNull(
    connection.call<([string, string, string[]] | null)[]>(['COMMAND', 'INFO', ...names]),
  );
  const nodes =
    info.number('cluster_enabled') === 1
      ? await orNull(connection.call(['CLUSTER', 'NODES']))
      : null;
  const hasBloom = info.rows('module').some(({ name }) => name === 'bf');
  const settings = hasBloom
    ? await orNull(connection.call<string[]>(['CONFIG', 'GET', 'bf-*']))
    : null;
  return {
    ...shard,
    info,
    commands: names.map((name, i) => ({ name, flags: specs?.[i]?.[2] ?? [] })),
    bloomSettings: pairsOf(settings ?? []),
    isMovingSlots: /\[\d+-[<>]-/.test(nodes ?? ''),
    replicationRefusal: isSupportedVersion(info) ? await probeReplication(connection) : '',
  };
}

/** A server parses the offset of PSYNC after it has checked the permission, and before it starts a snapshot. */
async function probeReplication(connection: Connection): Promise<string> {
  try {
    await connection.call(['REPLCONF', 'capa', 'eof']);
    await orNull(
      connection.call(['PSYNC', '?', 'preflight']),
      // An invalid offset and a disabled command both have the generic code ERR.
      ({ code, reply }) => code === 'NOMASTERLINK' || reply.includes('not an integer'),
    );
    return '';
  } catch (error) {
    if (error instanceof ReplyError) return error.message;
    throw error;
  }
}
