/**
 * What a local cluster remembers between runs besides its members' data: its id, the ports (an address that
 * clients were told stays true) and the settings last decided.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import type { BackupTask } from '#backup/catalog/task.ts';
import type { Settings } from '#admin-client/wire.ts';
import type { Division } from '#operator/topology/slot-assignment.ts';
import type { Member } from '#operator/topology/members.ts';
import { type ClusterFiles, clusterFiles, DamagedFileError, readJson, writeFile } from './files.ts';
import {
  addPorts,
  assertClientPortsFree,
  choosePorts,
  type MemberPorts,
  portsOf,
  withoutTaken,
  withSentinelPorts,
} from './ports.ts';
import { readRecords, wasFormed } from './records.ts';

export interface ClusterState {
  readonly clusterId: string;
  readonly ports: Readonly<Record<string, MemberPorts>>;
  /** null before the first. */
  readonly settings: Settings | null;
  /** Of its manifest at the last start, for who backs it up meanwhile. Absent in folders of 0.1.0. */
  readonly serving?: ServingFacts;
  /** All slots have been served once; from then on they may move. */
  readonly served?: boolean;
  /** Which shard is to have which slots, if that was decided by what is in them. */
  readonly division?: Division;
  /** Names of the shards that are being emptied. */
  readonly leaving?: readonly string[];
}

export type ServingFacts = Pick<BackupTask, 'engineVersion' | 'clusterMode' | 'durability'>;

/** As it is in its file: 0.1.0 kept a hash of the settings beside their revision. */
interface KeptState extends Omit<ClusterState, 'settings'> {
  readonly settings: Partial<Settings> & Pick<Settings, 'revision'>;
}

export interface PortWish {
  /** Client port of the first data member; null: as before; 0: as before, or else any free. */
  readonly basePort: number | null;
  /** Members of the clusters that run beside this one: it keeps clear of their ports, and comes after them. */
  readonly beside: readonly MemberPorts[];
  /** Where a cluster begins of which nothing is remembered and that is alone. */
  readonly defaultPort: number;
}

/** The state to start with: what was remembered, brought up to date with `members`. Not written yet. */
export async function loadState(
  files: ClusterFiles,
  members: readonly Member[],
  wish: PortWish,
  adoptClusterId = '',
): Promise<ClusterState> {
  const before = readJson(files.state) as KeptState | null;
  const known = members.map(({ name }) => before?.ports[name]);
  const beside = portsBeside(files);
  const ports = await portsFor(members, known, wish, beside);
  return {
    ...before,
    clusterId: clusterIdOf(files, members, before, adoptClusterId),
    ports: Object.fromEntries(members.map(({ name }, at) => [name, ports[at]])),
    settings: before?.settings ? { users: [], parameters: {}, ...before.settings } : null,
  };
}

/** As the operator decides it: who names disks to adopt gets their id, where no shard is formed yet. */
function clusterIdOf(
  files: ClusterFiles,
  members: readonly Member[],
  before: KeptState | null,
  adoptClusterId: string,
): string {
  const [record] = readRecords(files);
  const adopts =
    record === undefined &&
    adoptClusterId !== '' &&
    members.some(({ name }) => wasFormed(files, name));
  return adopts ? adoptClusterId : (before?.clusterId ?? record?.clusterId ?? randomUUID());
}

/** @param known the ports that the members had; undefined for a member that is new */
async function portsFor(
  members: readonly Member[],
  known: readonly (MemberPorts | undefined)[],
  { basePort, beside, defaultPort }: PortWish,
  ofOthers: readonly number[],
): Promise<MemberPorts[]> {
  const kinds = members.map(({ kind }) => kind);
  const taken = portsOf(beside);
  const last = taken.at(-1);
  const next = last === undefined ? defaultPort : last + 1;
  const kept = known.filter((ports) => ports !== undefined);
  const first = known[0]?.client;
  if (first === undefined || portsOf(kept).some((port) => taken.includes(port))) {
    return await choosePorts(kinds, basePort ?? next);
  }
  // a data folder of 0.1.0 has the clients' ports of its clusters side by side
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

/** Ports that other clusters of the same folder had, which may run beside this one again. */
function portsBeside({ root }: ClusterFiles): readonly number[] {
  const directory = dirname(root);
  if (!existsSync(directory)) return [];
  const folders = readdirSync(directory, { withFileTypes: true }).filter((one) =>
    one.isDirectory(),
  );
  return folders.flatMap(({ name }) => {
    const { state, root: other } = clusterFiles(directory, name);
    if (other === root) return [];
    try {
      return portsOf(Object.values((readJson(state) as ClusterState | null)?.ports ?? {}));
    } catch (error) {
      if (error instanceof DamagedFileError) return [];
      throw error;
    }
  });
}

/** The state of a cluster that runs: what is changed is in its file before anybody goes by it. */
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

  /** Gives ports to members that have none. */
  async admit(members: readonly Member[]): Promise<void> {
    const { ports } = this.#state;
    const added = members.filter(({ name }) => !Object.hasOwn(ports, name));
    if (added.length === 0) return;
    const kinds = added.map(({ kind }) => kind);
    const chosen = await addPorts(kinds, Object.values(ports), portsBeside(this.#files));
    const more = Object.fromEntries(added.map(({ name }, at) => [name, chosen[at]]));
    this.change({ ports: { ...ports, ...more } });
  }

  /** Its ports are free for others. */
  dismiss(member: string): void {
    const { [member]: _, ...ports } = this.#state.ports;
    this.change({ ports });
  }
}

export function saveState(files: ClusterFiles, state: ClusterState): void {
  // digests of passwords are in it
  writeFile(files.state, `${JSON.stringify(state, null, 2)}\n`, 0o600);
}
