/**
 * Builds the command line of a local member: the options that the operator would render for its pod, overridden with
 * this machine's paths and ports.
 */
import { fileURLToPath } from 'node:url';
import { parseQuantity } from '#api/schema/quantity.ts';
import { invariant } from '#base/invariant.ts';
import { limitFields } from '#protocol/backup/fit.ts';
import type { MemoryLimits } from '#protocol/backup/task.ts';
import { OPTIONS, type Options } from '#protocol/config/options.ts';
import { dataEnvironment, nodeOptions } from '#control/resources/member.ts';
import {
  capacityBytesOf,
  dataResources,
  logOldSpaceMib,
  logResources,
  planMemory,
  planTieredMemory,
  smallestStorageBytes,
  PORTABLE_MALLOC,
  v8Options,
} from '#control/resources/memory.ts';
import { nodeArguments } from '#control/resources/node-arguments.ts';
import type { Member } from '#control/topology/members.ts';
import type { ClusterDefinition } from './definition.ts';
import type { ClusterFiles } from './files.ts';
import { ManifestError } from './manifest/manifest.ts';
import { LOOPBACK, type MemberPorts } from './ports.ts';
import { EXIT_WITH_PARENT, NODE_MAIN } from './programs.ts';

/**
 * Node's compile cache saves most of a member's startup time, because code is compiled once instead of by every
 * process.
 */
const COMPILE_CACHE =
  process.env['NODE_COMPILE_CACHE'] ??
  fileURLToPath(new URL('../../node_modules/.cache/holdfast', import.meta.url));
/**
 * The same settings as in the image: freed memory returns to the system, and the arena uses huge pages. See the
 * Dockerfile.
 */
const MALLOC = {
  GLIBC_TUNABLES: 'glibc.malloc.hugetlb=1',
  MALLOC_MMAP_THRESHOLD_: '1048576',
  MALLOC_TRIM_THRESHOLD_: '16777216',
};

/** Local mode stops all members at once, so there is no switchover target and no client to redirect. */
const QUICK_SHUTDOWN: Partial<Options> = { handOverTimeoutMs: 1000, farewellMs: 100 };

/** Returns the option that HOLDFAST_IO_PATH sets, if any. */
function ioPathOverride(): Partial<Options> {
  const ioPath = process.env['HOLDFAST_IO_PATH'] ?? '';
  if (ioPath === '') return {};
  const parsed = OPTIONS.ioPath.parse(ioPath);
  if ('rule' in parsed) throw new ManifestError([`HOLDFAST_IO_PATH must be ${parsed.rule}`]);
  return { ioPath: parsed.value };
}

export interface MemberCommand {
  readonly command: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/**
 * @param extra options in addition to those from the manifest, for tests and benchmarks.
 * @param program the member's entry file.
 */
export function memberCommand(
  definition: ClusterDefinition,
  member: Member & { readonly ports: MemberPorts },
  files: ClusterFiles,
  extra: Partial<Options>,
  program: string = NODE_MAIN,
): MemberCommand {
  const { name, namespace, spec } = definition;
  const paths = files.member(member.name);
  const memory = memoryOf(definition, member);
  // The tier file stays in its default folder.
  const { tierDir: _, ...asPod } = nodeOptions(
    {
      name,
      namespace,
      spec,
      clusterDomain: 'cluster.local',
      uid: '',
      operatorNamespace: '',
      userId: null,
    },
    {
      member,
      image: '',
      zone: '',
      zoneSpread: 'Disabled',
      claimGeneration: 1,
      ...memory,
    },
  );
  const here: Partial<Options> = {
    dataDir: paths.data,
    clientHost: LOOPBACK,
    clientPort: member.ports.client,
    peerHost: LOOPBACK,
    peerPort: member.ports.peer,
    pulsePort: member.ports.pulse,
    sentinelPort: spec.numShards === 1 ? member.ports.sentinel : 0,
    metricsHost: LOOPBACK,
    metricsPort: member.ports.metrics,
    adminHost: LOOPBACK,
    adminPort: member.ports.admin,
    advertiseHost: LOOPBACK,
    ...QUICK_SHUTDOWN,
    ...ioPathOverride(),
    peerTlsDir: paths.peerTls,
    ...(asPod.encryptionKeyFile === undefined ? {} : { encryptionKeyFile: files.encryptionKey }),
    ...(asPod.clientTlsDir === undefined ? {} : { clientTlsDir: paths.clientTls }),
  };
  const options = { ...asPod, ...here, ...extra };
  const isPortable = options.ioPath === 'portable';
  return {
    command: process.execPath,
    args: [
      ...v8Options(member.kind, memory.oldSpaceMib),
      '--import',
      EXIT_WITH_PARENT,
      program,
      ...nodeArguments(options),
    ],
    env: {
      NODE_COMPILE_CACHE: COMPILE_CACHE,
      ...MALLOC,
      ...(isPortable ? PORTABLE_MALLOC : {}),
      ...(member.kind === 'data' ? dataEnvironment(memory) : {}),
    },
  };
}

/** Returns the `maxmemory` of each data member, in bytes. With data tiering, it is the capacity. */
export function keyMemoryBytes(definition: ClusterDefinition): number {
  return dataMemoryOf(definition).maxmemoryBytes;
}

/** Returns the resident limit of each data member, in bytes; 0 without data tiering. */
export function residentMemoryBytes(definition: ClusterDefinition): number {
  return dataMemoryOf(definition).maxResidentBytes;
}

/** Returns the limits of each data member as the fields of a task. */
export function memoryLimits(definition: ClusterDefinition): MemoryLimits {
  return limitFields(dataMemoryOf(definition));
}

function memoryOf(definition: ClusterDefinition, member: Member) {
  const data = dataMemoryOf(definition);
  if (member.kind === 'data') return data;
  const resources = logResources(definition.spec);
  invariant(!('refused' in resources), 'the definition was validated');
  const oldSpaceMib = logOldSpaceMib(parseQuantity(resources.limits.memory) ?? 0);
  return { ...data, oldSpaceMib, resources };
}

/**
 * Computes a data member's memory as for a pod. `nodeType` is ignored, because only the Helm chart defines the node
 * types.
 */
function dataMemoryOf({ spec }: ClusterDefinition) {
  const resources = dataResources({ ...spec, nodeType: '' }, {});
  invariant(!('refused' in resources), 'the definition was validated');
  const limitBytes = parseQuantity(resources.limits.memory) ?? 0;
  const capacityBytes = capacityBytesOf(spec);
  // Local members have no volumes, so storage.size never lowers an accepted capacity.
  const { maxmemoryBytes, maxResidentBytes, oldSpaceMib } =
    capacityBytes === 0
      ? planMemory(limitBytes, smallestStorageBytes(spec))
      : planTieredMemory(limitBytes, Infinity, capacityBytes);
  return { maxmemoryBytes, maxResidentBytes, oldSpaceMib, resources };
}
