/** Keeps the archiver's process running for one backup location, writes its configuration and reads its status. */
import { createReadStream, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { text } from 'node:stream/consumers';
import type { ArchiverConfig, ArchiverStatus } from '#backup/catalog/archiver.ts';
import type { Access } from '#backup/catalog/task.ts';
import { type ClusterFiles, writeFile } from '#local/files.ts';
import { LOOPBACK } from '#local/ports.ts';
import { ARCHIVER_MAIN, EXIT_WITH_PARENT } from '#local/programs.ts';
import { type ProcessEvent, SupervisedProcess } from '#local/supervisor.ts';
import { grantAccess, type ResolvedLocation } from './location.ts';

/** The name in process events. No member can have it. */
export const ARCHIVER = 'archiver';
const STATUS_TIMEOUT_MS = 2000;

export class ArchiverProcess {
  readonly location: ResolvedLocation;
  readonly #files: ClusterFiles['archiver'];
  readonly #access: Access;
  readonly #process: SupervisedProcess;
  /** The content of the configuration file. */
  #config = '';
  /** The offset in the log file at which the output of the current process begins. */
  #logStart = 0;
  /** Null until the current process has logged its port. */
  #port: number | null = null;

  constructor(
    files: ClusterFiles,
    location: ResolvedLocation,
    onEvent: (event: ProcessEvent) => void,
  ) {
    const { home, config, log } = files.archiver;
    const { access, env } = grantAccess(location, dirname(files.root), home);
    this.location = location;
    this.#files = files.archiver;
    this.#access = access;
    this.#process = new SupervisedProcess({
      name: ARCHIVER,
      command: process.execPath,
      args: ['--import', EXIT_WITH_PARENT, ARCHIVER_MAIN, config],
      env,
      logFile: log,
      onEvent: (event) => {
        if (event.type === 'started') this.#logStart = statSync(log).size;
        this.#port = null;
        onEvent(event);
      },
    });
  }

  get pid(): number | null {
    return this.#process.pid;
  }

  /** Starts the process, or changes the configuration of the running one. */
  run(wanted: Omit<ArchiverConfig, keyof Access | 'listen'>): void {
    const config: ArchiverConfig = {
      ...wanted,
      ...this.#access,
      listen: { host: LOOPBACK, port: 0 },
    };
    const content = `${JSON.stringify(config, null, 2)}\n`;
    if (content !== this.#config) writeFile(this.#files.config, content);
    this.#config = content;
    this.#process.start();
  }

  /** Resolves to null if the archiver does not respond, or is still loading the archive. */
  async status(): Promise<ArchiverStatus | null> {
    try {
      const { pid } = this;
      const port = this.#port ?? (await this.#loggedPort());
      if (port === null || pid === null || pid !== this.pid) return null;
      this.#port = port;
      const signal = AbortSignal.timeout(STATUS_TIMEOUT_MS);
      const response = await fetch(`http://${LOOPBACK}:${port}/status`, { signal });
      const body = await response.text();
      return response.ok ? (JSON.parse(body) as ArchiverStatus) : null;
    } catch {
      return null;
    }
  }

  /** The archiver stores the latest entries before it exits, so the members should still be running. */
  stop(): Promise<void> {
    return this.#process.stop();
  }

  async #loggedPort(): Promise<number | null> {
    const output = await text(createReadStream(this.#files.log, { start: this.#logStart }));
    const line = output.split('\n').find((one) => one.includes('"msg":"listening"'));
    return line === undefined ? null : (JSON.parse(line) as { port: number }).port;
  }
}
