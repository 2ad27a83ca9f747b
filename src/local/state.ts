/**
 * Stores the state of a local cluster between runs, apart from the members' data: its ID, its ports (so that addresses
 * given to clients stay valid) and the latest settings.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { formatBytes } from '#api/schema/quantity.ts';
import type { Settings } from '#protocol/admin/wire.ts';
import type { BackupTask } from '#protocol/backup/task.ts';
import { capacityBytesOf } from '#control/resources/memory.ts';
import type { Member } from '#control/topology/members.ts';
import type { SlotAssignment } from '#control/topology/assignment/slot-assignment.ts';
import { type ClusterFiles, clusterFiles, DamagedFileError, readJson, writeFile } from './files.ts';
import { ManifestError } from './manifest/manifest.ts';
import {
  addPorts,
  assertClientPortsFree,
  choosePorts,
  claimPort,
  type MemberPorts,
  portsOf,
  withoutTaken,
  withSentinelPorts,
} from './ports.ts';
import { readRecords, wasFormed } from './records.ts';

export interface ClusterState {
  readonly clusterId: string;
  readonly ports: Readonly<Record<string, MemberPorts>>;
  /** Null until the first settings are computed. */
  readonly settings: Settings | null;
  /** Manifest fields from the last start, which a backup records. Absent in folders of 0.1.0. */
  readonly serving?: ServingConfig;
  /** The capacity of data tiering at the last start; absent without data tiering. */
  readonly tierCapacityBytes?: number | undefined;
  /** True once all slots have been served. From then on, they may migrate. */
  readonly served?: boolean;
  /** True if the control plane created the cluster from a backup. The restore is complete once `served` is set. */
  readonly fromBackup?: boolean;
  /** The ID of the cluster whose backup or archive this one was restored from. */
  readonly restoredFrom?: string;
  /** The target assignment of slots to shards, if it was computed from slot sizes. */
  readonly division?: SlotAssignment;
  /** Names of the shards that are being emptied. */
  readonly leaving?: readonly string[];
}

export type ServingConfig = Pick<BackupTask, 'engineVersion' | 'clusterMode' | 'durability'>;

/** The state as stored in the file. Version 0.1.0 stored only the revision and a hash of the settings. */
interface StoredState extends Omit<ClusterState, 'settings'> {
  readonly settings: Partial<Settings> & Pick<Settings, 'revision'>;
}

export interface DesiredPorts {
  /**
   * Client port of the first data member. Null keeps the previous port; 0 keeps it too, or else picks any free port.
   */
  readonly basePort: number | null;
  /** The ports of other clusters that run alongside this one. This cluster gets ports after them. */
  readonly beside: readonly MemberPorts[];
  /** The base port if the cluster has no stored ports and runs alone. */
  readonly defaultPort: number;
  /** If set, a cluster without stored ports takes the next free ones from this port; 0 for a random start. */
  readonly freePortsFrom?: number | undefined;
}

let lastAllocation: Promise<unknown> = Promise.resolve();

/**
 * Runs a step that chooses ports and stores them, after all earlier steps. Clusters that start or grow at the same time
 * would otherwise choose the same ports.
 */
export function allocatingPorts<T>(step: () => Promise<T>): Promise<T> {
  const done = lastAllocation.then(step);
  lastAllocation = done.catch(() => undefined);
  return done;
}

/** Returns null if the cluster was never started. */
export function readState(files: ClusterFiles): ClusterState | null {
  const stored = readJson(files.state) as StoredState | null;
  if (stored === null) return null;
  const settings = stored.settings ? { users: [], parameters: {}, ...stored.settings } : null;
  return { ...stored, settings };
}

/** Returns the stored state, updated for `members`. It does not write the file. */
export async function loadState(
  files: ClusterFiles,
  members: readonly Member[],
  desired: DesiredPorts,
  adoptClusterId = '',
): Promise<ClusterState> {
  const before = readState(files);
  const known = members.map(({ name }) => before?.ports[name]);
  const beside = portsBeside(files);
  const ports = await portsFor(members, known, desired, beside);
  if (desired.freePortsFrom !== undefined) await Promise.all(portsOf(ports).map(claimPort));
  return {
    ...before,
    clusterId: clusterIdOf(files, members, before, adoptClusterId),
    ports: Object.fromEntries(members.map(({ name }, at) => [name, ports[at]])),
    settings: before?.settings ?? null,
  };
}

/**
 * Returns the {@link ClusterState.tierCapacityBytes} of this spec. Throws a {@link ManifestError} if the spec turns
 * data tiering on or off in a formed cluster, or lowers its capacity, because the data might then not fit.
 */
export function acceptedCapacity(
  files: ClusterFiles,
  spec: Pick<MemoryClusterSpec, 'dataTiering'>,
): number | undefined {
  const bytes = capacityBytesOf(spec);
  const before = readRecords(files).length > 0 ? readState(files) : null;
  const appliedBytes = before === null ? bytes : (before.tierCapacityBytes ?? 0);
  if (appliedBytes === 0 && bytes > 0) {
    throw new ManifestError([
      `the cluster in ${files.root} was created without data tiering: remove spec.dataTiering, or restore a backup into a new cluster that has it`,
    ]);
  }
  if (bytes < appliedBytes) {
    const capacity = formatBytes(appliedBytes);
    throw new ManifestError([
      `the cluster in ${files.root} has data tiering with a capacity of ${capacity}, which cannot be ${bytes === 0 ? 'removed' : 'lowered'}: set spec.dataTiering.capacity to at least ${capacity}, or restore a backup into a new cluster`,
    ]);
  }
  return bytes === 0 ? undefined : bytes;
}

/**
 * Chooses the cluster ID as the operator does: `adoptClusterId` applies if formed disks exist but no bootstrap record
 * does.
 */
function clusterIdOf(
  files: ClusterFiles,
  members: readonly Member[],
  before: ClusterState | null,
  adoptClusterId: string,
): string {
  const [record] = readRecords(files);
  const adopts =
    record === undefined &&
    adoptClusterId !== '' &&
    members.some(({ name }) => wasFormed(files, name));
  return adopts ? adoptClusterId : (before?.clusterId ?? record?.clusterId ?? randomUUID());
}

/** @param known the members' previous ports; undefined for a new member. */
async function portsFor(
  members: readonly Member[],
  known: readonly (MemberPorts | undefined)[],
  { basePort, beside, defaultPort, freePortsFrom }: DesiredPorts,
  ofOthers: readonly number[],
): Promise<MemberPorts[]> {
  const kinds = members.map(({ kind }) => kind);
  const taken = portsOf(beside);
  const last = taken.at(-1);
  const next = last === undefined ? defaultPort : last + 1;
  const kept = known.filter((ports) => ports !== undefined);
  const first = known[0]?.client;
  if (first === undefined && freePortsFrom !== undefined) {
    const free = await addPorts(kinds, [], ofOthers, freePortsFrom);
    // A range without gaps gets the usual layout, in which the client ports come first.
    const isRange = portsOf(free).every((port, at) => port === freePortsFrom + at);
    return isRange ? await choosePorts(kinds, freePortsFrom) : free;
  }
  if (first === undefined || portsOf(kept).some((port) => taken.includes(port))) {
    return await choosePorts(kinds, basePort ?? next);
  }
  // In a data folder of 0.1.0, the client ports of consecutive clusters are adjacent.
  const isNext = beside.length > 0 && first === Math.max(...beside.map(({ client }) => client)) + 1;
  if (basePort !== null && basePort !== 0 && basePort !== first && !isNext) {
    return await choosePorts(kinds, basePort);
  }
  await assertClientPortsFree(kept);
  const old = await withoutTaken(await withSentinelPorts(kept), [...taken, ...ofOthers]);
  if (kept.length === members.length) return old;
  const isNew = (_: unknown, at: number): boolean => known[at] === undefined;
  const added = await addPorts(kinds.filter(isNew), old, [...taken, ...ofOthers]);
  return known.map((ports) => (ports === undefined ? added : old).shift()).filter(isGiven);
}

function isGiven(ports: MemberPorts | undefined): ports is MemberPorts {
  return ports !== undefined;
}

/** Returns the stored ports of the other clusters in the same folder, which may run alongside this one again. */
function portsBeside({ root }: ClusterFiles): readonly number[] {
  const directory = dirname(root);
  if (!existsSync(directory)) return [];
  const folders = readdirSync(directory, { withFileTypes: true }).filter((one) =>
    one.isDirectory(),
  );
  const all = folders.map(({ name }) => clusterFiles(directory, name));
  return all.filter((other) => other.root !== root).flatMap(storedPorts);
}

/** Returns no ports if the state file is missing or damaged. */
export function storedPorts(files: ClusterFiles): readonly number[] {
  return portsOf(Object.values(intactState(files)?.ports ?? {}));
}

/** Returns null if the state file is missing or damaged. */
export function intactState(files: ClusterFiles): ClusterState | null {
  try {
    return existsSync(files.state) ? readState(files) : null;
  } catch (error) {
    if (error instanceof DamagedFileError) return null;
    throw error;
  }
}

/** The state of a running cluster. Each change is written to the file before it takes effect. */
export class LiveState {
  readonly #files: ClusterFiles;
  #state: ClusterState;

  constructor(files: ClusterFiles, state: ClusterState) {
    this.#files = files;
    this.#state = state;
    saveState(files, state);
  }

  get now(): ClusterState {
    return this.#state;
  }

  change(part: Partial<ClusterState>): void {
    const state = { ...this.#state, ...part };
    saveState(this.#files, state);
    this.#state = state;
  }

  /** Assigns ports to members that have none. */
  async admit(members: readonly Member[]): Promise<void> {
    const { ports } = this.#state;
    const added = members.filter(({ name }) => !Object.hasOwn(ports, name));
    if (added.length === 0) return;
    const kinds = added.map(({ kind }) => kind);
    const chosen = await addPorts(kinds, Object.values(ports), portsBeside(this.#files));
    const more = Object.fromEntries(added.map(({ name }, at) => [name, chosen[at]]));
    this.change({ ports: { ...ports, ...more } });
  }

  /** Releases a member's ports. */
  dismiss(member: string): void {
    const { [member]: _, ...ports } = this.#state.ports;
    this.change({ ports });
  }
}

export function saveState(files: ClusterFiles, state: ClusterState): void {
  // The file contains password digests.
  writeFile(files.state, `${JSON.stringify(state, null, 2)}\n`, 0o600);
}
