/** Declares what the faults and the load need from a system under test. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from '#clients/redis/connection.ts';
import type { Disk } from '../machine/disk.ts';
import type { Station } from '../machine/firewall.ts';

/** The time for the recovery from a round of faults, and for each step of the start and of the final checks. */
export const PATIENCE_MS = 300_000;
export const CONNECT_TIMEOUT_MS = 2000;
export const FIRST_GID = 60_001;
const REPORT_MS = 30_000;
const POLL_MS = 250;

/** The processes that fail together: a member, or a Valkey server and its Sentinel. */
export interface Host extends Station {
  readonly name: string;
  /** The hosts of a shard hold the same data. */
  readonly shard: string;
  /** No fault ends this host's process, so that a leak has the whole run to grow. */
  readonly isSurvivor: boolean;
  /** Kills the processes with SIGKILL, and returns the function that starts them again. */
  halt(): Promise<() => void>;
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void;
  /** Calls `use` unless the host has been removed or has no disk of its own. */
  withDisk(use: (disk: Disk) => Promise<void>): Promise<void>;
}

export interface Route {
  /** Connects and logs in. Rejects if the server must not be used. */
  connect(address: string): Promise<Connection>;
  /** Returns the address to try for a key whose primary the client does not know. */
  guess(): Promise<string>;
}

export interface ProcessInfo {
  readonly name: string;
  readonly pid: number;
  /** The container limit that it would have on Kubernetes. */
  readonly limitBytes: number;
}

/** Each operation returns a description for the report. */
export interface Administration {
  reshard(): Promise<string>;
  rotate(): Promise<string>;
  upgradeOne(): string;
  killCompanion(seed: number): string;
  /** Moves the wall clock of a host away from true time; 0 corrects it. */
  setClock(host: Host, offsetMs: number): void;
  /** Returns true at most once for each shard between two recoveries, because two lost volumes can lose data. */
  mayLoseVolume(host: Host): boolean;
}

export interface System {
  readonly title: string;
  readonly route: Route;
  readonly administration: Administration | null;
  start(): Promise<void>;
  hosts(): Host[];
  processes(): ProcessInfo[];
  /** Returns the name of the host that was last seen as the shard's primary. */
  primaryOf(shard: string): Promise<string | null>;
  /** Resolves when the system is healthy. No fault is active. Rejects with the reason if it is stuck. */
  recover(isLast: boolean): Promise<void>;
  /** Compares all copies of the data after the load has stopped, and records the results in the timeline. */
  compareCopies(): Promise<void>;
  /** Deletes the data unless `keepsData` is true. */
  stop(keepsData: boolean): Promise<void>;
}

/**
 * Repeats `attempt` until it returns '', which means success. Prints the reason of a long wait, and rejects with it
 * after {@link PATIENCE_MS}.
 */
export async function eventually(
  goal: string,
  attempt: () => string | Promise<string>,
): Promise<void> {
  const deadlineMs = performance.now() + PATIENCE_MS;
  for (let reportMs = performance.now() + REPORT_MS; ;) {
    const reason = await Promise.try(attempt).catch(String);
    if (reason === '') return;
    if (performance.now() > deadlineMs) {
      throw new Error(`timed out after ${PATIENCE_MS / 1000} s waiting for ${goal}: ${reason}`);
    }
    if (performance.now() > reportMs) {
      reportMs += REPORT_MS;
      console.log(`Still waiting for ${goal}: ${JSON.stringify(reason.slice(0, 500))}`);
    }
    await sleep(POLL_MS);
  }
}
