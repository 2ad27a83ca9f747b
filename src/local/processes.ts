/**
 * Manages the processes, data directories and admin API clients of a local cluster's members, as the kubelet and
 * volumes do on Kubernetes.
 */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { NodeClient } from '#clients/admin/client.ts';
import { OPTIONS, type Options } from '#protocol/config/options.ts';
import { type Member, parseMemberName } from '#control/topology/members.ts';
import type { ClusterCertificates } from './certificates.ts';
import type { ClusterDefinition } from './definition.ts';
import { type ClusterFiles, removeIfEmpty } from './files.ts';
import { LivenessProbe } from './liveness.ts';
import { memberCommand } from './member-arguments.ts';
import { LOOPBACK, type MemberPorts } from './ports.ts';
import { readRecord, wasFormed } from './records.ts';
import { type ProcessEvent, SupervisedProcess } from './supervisor.ts';

/** Written by a node at its first start, before anything else. */
const IDENTITY_FILE = 'identity.json';

/** True if the member's data directory exists and has been used. */
function hasDisk(files: ClusterFiles, member: string): boolean {
  return existsSync(join(files.member(member).data, IDENTITY_FILE));
}

/** A member with its ports and log file. */
export interface LocalMember extends Member {
  readonly ports: MemberPorts;
  readonly logFile: string;
}

export interface RunningMember {
  readonly member: LocalMember;
  readonly process: SupervisedProcess;
  readonly client: NodeClient;
  readonly liveness: LivenessProbe;
}

export interface ProcessesOptions {
  readonly definition: ClusterDefinition;
  readonly files: ClusterFiles;
  readonly clusterId: string;
  readonly nodeOptions: Partial<Options>;
  readonly zoneOf: ((member: string) => string) | undefined;
  readonly memberProgram: string | undefined;
  readonly onEvent: (event: ProcessEvent) => void;
}

export class Processes {
  #options: ProcessesOptions;
  readonly #running = new Map<string, RunningMember>();
  /** For each member, the PID that was last seen with an identity file on its disk. */
  readonly #seen = new Map<string, number>();

  constructor(options: ProcessesOptions) {
    this.#options = options;
  }

  /** Sets the definition for members that are started or removed from now on. */
  follow(definition: ClusterDefinition): void {
    this.#options = { ...this.#options, definition };
  }

  /** The running members, by name. */
  get all(): ReadonlyMap<string, RunningMember> {
    return this.#running;
  }

  start(
    { name, shard, kind, ordinal }: Member,
    ports: MemberPorts,
    { operator, peerCa }: ClusterCertificates,
  ): void {
    const { definition, files, clusterId, nodeOptions, memberProgram, onEvent } = this.#options;
    const logFile = files.member(name).log;
    const member = { name, shard, kind, ordinal, ports, logFile };
    const extra = { zone: this.#options.zoneOf?.(name) ?? '', ...nodeOptions };
    const command = memberCommand(definition, member, files, extra, memberProgram);
    const process = new SupervisedProcess({ name, ...command, logFile, onEvent });
    const client = new NodeClient({
      host: LOOPBACK,
      port: ports.admin,
      clusterId,
      tls: { cert: operator.certificate, key: operator.key, ca: peerCa },
    });
    const liveness = new LivenessProbe({
      process,
      port: ports.metrics,
      silenceMs: nodeOptions.livenessSilenceMs ?? Number(OPTIONS.livenessSilenceMs.default),
      onKill: () => onEvent({ type: 'stuck', name }),
    });
    this.#running.set(name, { member, process, client, liveness });
    process.start();
  }

  /** Stops a removed member and deletes or archives its data. Returns the archive folder, or '' if there is none. */
  async dismiss(name: string): Promise<string> {
    const running = this.#running.get(name);
    running?.liveness.stop();
    await running?.process.stop();
    running?.client.close();
    this.#running.delete(name);
    this.#seen.delete(name);
    const { definition, files } = this.#options;
    const { data } = files.member(name);
    // If the shard's bootstrap record is lost, this disk may hold the only copy of its data.
    const isLost =
      wasFormed(files, name) && readRecord(files, parseMemberName(name)?.shard ?? '') === undefined;
    const isKept = definition.spec.storage.reclaimPolicy === 'Retain' || isLost;
    if (isKept && existsSync(data)) return archiveData(data);
    if (!isKept) removeMember(files.member(name));
    return '';
  }

  /**
   * Kills members whose data directory was deleted, and returns their names. Such a process keeps running and would
   * fail at an arbitrary later time. Leftover files are archived, because they would prevent a start with an empty
   * disk.
   */
  killMembersWithoutDisk(): readonly string[] {
    const gone: string[] = [];
    for (const [name, { process }] of this.#running) {
      const hasIdentity = hasDisk(this.#options.files, name);
      const { pid } = process;
      if (pid === null || this.#seen.get(name) !== pid) {
        if (pid !== null && hasIdentity) this.#seen.set(name, pid);
      } else if (!hasIdentity && process.kill('SIGKILL')) {
        this.#seen.delete(name);
        const { data } = this.#options.files.member(name);
        if (existsSync(data)) archiveData(data);
        gone.push(name);
      }
    }
    return gone;
  }

  async stop(): Promise<void> {
    for (const { liveness } of this.#running.values()) liveness.stop();
    await Promise.all([...this.#running.values()].map(({ process }) => process.stop()));
  }

  close(): void {
    for (const { client } of this.#running.values()) client.close();
  }
}

/** Deletes Holdfast's files for a member. Unrelated files and previously archived data stay in its folder. */
export function removeMember({
  home,
  data,
  log,
  clientTls,
  peerTls,
}: ReturnType<ClusterFiles['member']>): void {
  for (const path of [data, log, clientTls, peerTls])
    rmSync(path, { recursive: true, force: true });
  for (const folder of [dirname(peerTls), home]) removeIfEmpty(folder);
}

/** Renames the data folder to the next free `data.N` and returns the new path. */
function archiveData(data: string): string {
  let number = 1;
  while (existsSync(`${data}.${number}`)) number++;
  renameSync(data, `${data}.${number}`);
  return `${data}.${number}`;
}
