/**
 * Makes the members of local clusters hosts: each gets its own disk, group ID and program. Local mode starts a
 * launcher, which waits for that assignment and then becomes the member. Any exit that no fault explains is a
 * violation.
 */
import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ClusterEvent, LocalCluster, LocalMember } from '#local/cluster.ts';
import { clusterFiles, writeFile } from '#local/files.ts';
import { NODE_MAIN } from '#local/programs.ts';
import type { Programs } from '../builds.ts';
import { Disk } from '../machine/disk.ts';
import { admit } from '../machine/firewall.ts';
import { run } from '../machine/run.ts';
import type { Timeline } from '../report/timeline.ts';
import { FIRST_GID, type Host, type ProcessInfo } from './system.ts';

const MIB = 1024 * 1024;
const SURVIVOR = 'main-0002-001';
/** A member exits if it cannot write to a full disk, and after its shard has replaced it. */
const NO_SPACE = /ENOSPC|no space left/i;
const REPLACED = /restarting as a new member/;
/** Replaces the resident limit of the manifest, so that most documents are cold. */
const RESIDENT_BYTES = 40 * MIB;
/**
 * Far below its limit, a member keeps garbage and free pages, which would hide a leak or look like one. The launcher
 * releases both at this interval, so that the member's lowest resident size is the memory in use.
 */
const RELEASE_MS = 180_000;
/** The launcher adds the offset in a file to the wall clock of the command thread. */
const CLOCK_POLL_MS = 100;
const IO_MODULE = fileURLToPath(import.meta.resolve('#node/io/native/io.node'));
/** It imports none of our sources, because Node's type stripping would add to the measured memory. */
const LAUNCHER = `
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
const io = { exports: { trimHeap() {} } };
const ioPath = ${JSON.stringify(IO_MODULE)};
if (existsSync(ioPath)) process.dlopen(io, ioPath);
let collect;
setInterval(() => {
  if (collect === undefined) setFlagsFromString('--expose-gc');
  collect ??= runInNewContext('gc');
  collect({ type: 'major', flavor: 'last-resort' });
  // V8 frees buffers in the background.
  setTimeout(io.exports.trimHeap, 500);
}, ${RELEASE_MS}).unref();
const path = new URL(process.argv[process.argv.indexOf('--member') + 1], import.meta.url);
while (!existsSync(path)) await sleep(20);
const { gid, program } = JSON.parse(readFileSync(path, 'utf8'));
const at = process.argv.indexOf('--max-resident-bytes');
if (at > 0) process.argv[at + 1] = '${RESIDENT_BYTES}';
const trueNow = Date.now;
let offsetMs = 0;
const clockPath = new URL(path + '.clock');
const readClock = () => {
  offsetMs = existsSync(clockPath) ? Number(readFileSync(clockPath, 'utf8')) : 0;
};
readClock();
setInterval(readClock, ${CLOCK_POLL_MS}).unref();
Date.now = () => trueNow() + offsetMs;
process.setgid(gid);
await import(program);
`;

interface Assignment {
  readonly gid: number;
  readonly disk: Disk;
  /** The latest use of the disk. */
  work: Promise<unknown>;
  program: string;
  /** The start of its latest process, as a value of `performance.now()`. */
  startedMs: number;
  isGone: boolean;
}

function isStandby(member: string): boolean {
  return member.startsWith('standby-');
}

export class Members {
  readonly launcher: string;
  readonly #folder: string;
  readonly #timeline: Timeline;
  readonly #powerOff: string;
  readonly #assignments = new Map<string, Assignment>();
  readonly #pids = new Map<string, number>();
  /** The processes that a fault has ended. */
  readonly #doomed = new Set<number>();
  readonly #cleanUps: Promise<unknown>[] = [];
  /** The program of new members. */
  #program: string;
  #nextGid = FIRST_GID;

  constructor(folder: string, timeline: Timeline, { powerOff, releasedMember }: Programs) {
    this.#folder = folder;
    this.#timeline = timeline;
    this.#powerOff = powerOff;
    this.#program = releasedMember ?? NODE_MAIN;
    this.launcher = join(folder, 'hosts', 'launcher.mjs');
    mkdirSync(join(folder, 'hosts'), { recursive: true });
    writeFileSync(this.launcher, LAUNCHER);
  }

  /** The members that still run the released program. A standby must be upgraded before its source, so it is first. */
  get outdated(): string[] {
    const names = [...this.#assignments].flatMap(([name, { program }]) =>
      program === NODE_MAIN ? [] : name,
    );
    return [...names.filter(isStandby), ...names.filter((name) => !isStandby(name))];
  }

  onEvent(cluster: LocalCluster, event: ClusterEvent): void {
    if (event.type === 'started') {
      this.#pids.set(event.name, event.pid);
      const isMember = event.name.startsWith(`${cluster.name}-`);
      if (isMember && !this.#assignments.has(event.name)) this.#assign(cluster.name, event.name);
      const assignment = this.#assignments.get(event.name);
      if (assignment !== undefined) assignment.startedMs = performance.now();
    } else if (event.type === 'exited') {
      const isExplained =
        this.#doomed.delete(this.#pids.get(event.name) ?? 0) || event.restartInMs === null;
      this.#pids.delete(event.name);
      if (!isExplained) this.#cleanUps.push(this.#judgeExit(event));
    } else if (event.type === 'gone') this.#remove(event.name);
  }

  hostsOf(cluster: LocalCluster): Host[] {
    return cluster.members().flatMap((member) => {
      const assignment = this.#assignments.get(member.name);
      return assignment === undefined ? [] : this.#hostOf(cluster, member, assignment);
    });
  }

  processes(limitOf: (name: string) => number): ProcessInfo[] {
    return [...this.#pids].map(([name, pid]) => ({ name, pid, limitBytes: limitOf(name) * MIB }));
  }

  /** Returns false if the process is not running. Local mode restarts a process that exits. */
  signal(name: string, signal: NodeJS.Signals): boolean {
    const pid = this.#pids.get(name);
    if (pid === undefined) return false;
    if (signal === 'SIGKILL' || signal === 'SIGTERM') this.#doomed.add(pid);
    return process.kill(pid, signal);
  }

  setClock(name: string, offsetMs: number): void {
    const path = join(this.#folder, 'hosts', `${name}.clock`);
    writeFileSync(`${path}.new`, `${offsetMs}`, { mode: 0o644 });
    renameSync(`${path}.new`, path);
  }

  /** Restarts a member gracefully with the current program. New members of its cluster get that program too. */
  upgrade(name: string): void {
    const assignment = this.#assignments.get(name);
    if (assignment === undefined) return;
    if (!isStandby(name)) this.#program = NODE_MAIN;
    assignment.program = NODE_MAIN;
    void this.#use(assignment, () => {
      this.#publish(name, assignment);
      this.signal(name, 'SIGTERM');
    });
  }

  /** Call it after the members have stopped. The images stay. */
  async close(): Promise<void> {
    const unmounts = [...this.#assignments.values()].map((one) =>
      this.#use(one, () => one.disk.unmount()),
    );
    await Promise.allSettled([...this.#cleanUps, ...unmounts]);
  }

  #assign(cluster: string, name: string): void {
    const gid = this.#nextGid++;
    const disk = new Disk(join(this.#folder, 'disks', `${name}.${gid}`), this.#powerOff);
    const assignment = {
      gid,
      disk,
      work: Promise.resolve(),
      program: this.#program,
      startedMs: 0,
      isGone: false,
    };
    this.#assignments.set(name, assignment);
    this.#use(assignment, async () => {
      await Promise.all([disk.create(), admit(gid)]);
      if (assignment.isGone) return;
      symlinkSync(disk.data, clusterFiles(this.#folder, cluster).member(name).data);
      this.#publish(name, assignment);
    }).catch((error: Error) =>
      this.#timeline.violation(`cannot create the disk of ${name}: ${error.message}`),
    );
  }

  #publish(name: string, { gid, program, isGone }: Assignment): void {
    if (!isGone) writeFile(join(this.#folder, 'hosts', name), JSON.stringify({ gid, program }));
  }

  #remove(name: string): void {
    const assignment = this.#assignments.get(name);
    if (assignment === undefined) return;
    this.#assignments.delete(name);
    assignment.isGone = true;
    rmSync(join(this.#folder, 'hosts', name), { force: true });
    this.#cleanUps.push(this.#use(assignment, () => assignment.disk.destroy()));
  }

  #use(assignment: Assignment, work: () => void | Promise<void>): Promise<void> {
    const done = assignment.work.then(work);
    assignment.work = done.catch(() => {});
    return done;
  }

  #hostOf(
    cluster: LocalCluster,
    { name, shard, ports }: LocalMember,
    assignment: Assignment,
  ): Host {
    return {
      name,
      shard: `${cluster.name}-${shard}`,
      gid: assignment.gid,
      ports: Object.values(ports as unknown as Record<string, number>).filter((port) => port > 0),
      isSurvivor: name === SURVIVOR,
      halt: () => (assignment.isGone ? Promise.resolve(() => {}) : cluster.halt(name)),
      signal: (signal) => {
        if (!assignment.isGone) this.signal(name, signal);
      },
      withDisk: (use) =>
        this.#use(assignment, () => (assignment.isGone ? undefined : use(assignment.disk))),
    };
  }

  async #judgeExit({
    name,
    code,
    signal,
    logFile,
  }: ClusterEvent & { type: 'exited' }): Promise<void> {
    const assignment = this.#assignments.get(name);
    const hadFullDisk = assignment?.disk.wasFullSince(assignment.startedMs) === true;
    const lines = (await run('tail', '-n', '30', logFile).catch(String)).trim().split('\n');
    const reason = (
      lines.findLast((line) => line.includes('"level":60')) ??
      lines.at(-1) ??
      ''
    ).slice(0, 1000);
    const text = `${name} exited with ${signal ?? `code ${code}`}: ${reason}`;
    const isExpected = REPLACED.test(reason) || (hadFullDisk && NO_SPACE.test(reason));
    if (code === 1 && isExpected) this.#timeline.log(text.slice(0, 300));
    else this.#timeline.violation(text);
  }
}
