/** Serves DescribeEngineVersions, and maps engine versions to parameter group families. */
import type * as aws from '@aws-sdk/client-memorydb';
import { ENGINE_VERSIONS } from '#base/engine-version.ts';
import type { Family } from '#api/parameter-group.ts';
import { invalidValue } from '#gateway/protocol/fault.ts';
import { page } from '#gateway/protocol/paging.ts';
import type { Checked } from '#gateway/service.ts';

/** The default of `spec.engineVersion`. */
const DEFAULT_VERSION = '7.2';
const FIRST_VALKEY_VERSION = '7.2';

export function familyOf(engine: string, version: string): Family {
  if (engine === 'valkey') return 'memorydb_valkey7';
  return version.startsWith('6.') ? 'memorydb_redis6' : 'memorydb_redis7';
}

const VERSIONS = ENGINE_VERSIONS.flatMap((EngineVersion) =>
  (EngineVersion >= FIRST_VALKEY_VERSION ? ['redis', 'valkey'] : ['redis']).map((Engine) => ({
    Engine,
    EngineVersion,
    ParameterGroupFamily: familyOf(Engine, EngineVersion),
  })),
);

export function checkEngine(engine = 'redis', version = DEFAULT_VERSION): void {
  if (VERSIONS.some((row) => row.Engine === engine && row.EngineVersion === version)) return;
  const known = VERSIONS.map((row) => `${row.Engine} ${row.EngineVersion}`).join(', ');
  throw invalidValue(`unknown engine version ${engine} ${version}: use one of ${known}`);
}

export const ENGINE_OPERATIONS = {
  DescribeEngineVersions(
    input: Checked<aws.DescribeEngineVersionsRequest>,
  ): aws.DescribeEngineVersionsResponse {
    const filters = ['Engine', 'EngineVersion', 'ParameterGroupFamily'] as const;
    const matching = VERSIONS.filter(
      (row) =>
        filters.every((name) => (input[name]?.toLowerCase() ?? row[name]) === row[name]) &&
        (input.DefaultOnly !== true || row.EngineVersion === DEFAULT_VERSION),
    );
    const [EngineVersions, NextToken] = page(
      matching,
      (row) => row.Engine + row.EngineVersion,
      input,
    );
    return { EngineVersions, NextToken };
  },
};
