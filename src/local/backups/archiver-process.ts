/** Runs the archiver's process for one backup location, and reads its status. */
import { dirname } from 'node:path';
import type { ArchiverConfig, ArchiverStatus } from '#protocol/backup/archiver.ts';
import type { Access } from '#protocol/backup/task.ts';
import { CompanionProcess } from './companion-process.ts';
import type { ClusterFiles } from '#local/files.ts';
import { ARCHIVER_MAIN } from '#local/programs.ts';
import type { ProcessEvent } from '#local/supervisor.ts';
import { grantAccess, grantRecordAccess, type ResolvedLocation } from './location.ts';

const STATUS_TIMEOUT_MS = 2000;

type Wanted = Omit<ArchiverConfig, keyof Access | 'listen'>;

/** The archiver stores the latest entries before it exits, so stop it before the members. */
export class ArchiverProcess extends CompanionProcess<ArchiverConfig> {
  readonly location: ResolvedLocation;
  /** See `peerStore` of the configuration. */
  readonly peer: ResolvedLocation | null;
  readonly #access: Access & Pick<ArchiverConfig, 'peerStore'>;
  #wanted: Wanted | null = null;

  constructor(
    files: ClusterFiles,
    location: ResolvedLocation,
    peer: ResolvedLocation | null,
    onEvent: (event: ProcessEvent) => void,
  ) {
    const own = grantAccess(location, dirname(files.root), files.archiver.home);
    const other = grantRecordAccess(peer, dirname(files.root), files.archiver.home);
    const env = { ...own.env, ...other.env };
    super({ name: 'archiver', program: ARCHIVER_MAIN, files: files.archiver, env, onEvent });
    this.location = location;
    this.peer = peer;
    this.#access = { ...own.access, ...(other.store && { peerStore: other.store }) };
  }

  override run(wanted: Wanted): void {
    this.#wanted = wanted;
    super.run({ ...wanted, ...this.#access });
  }

  /** Stops the archiver of a cluster that keeps running, which the archiver records in the archive. */
  async stopAlone(): Promise<void> {
    if (this.#wanted !== null) this.run({ ...this.#wanted, memberStopWaitMs: 0 });
    await this.stop();
  }

  /** Resolves to null if the archiver does not respond, or is still loading the archive. */
  status(): Promise<ArchiverStatus | null> {
    return this.request(async (host, port) => {
      const signal = AbortSignal.timeout(STATUS_TIMEOUT_MS);
      const response = await fetch(`http://${host}:${port}/status`, { signal });
      const body = await response.text();
      return response.ok ? (JSON.parse(body) as ArchiverStatus) : null;
    });
  }
}
