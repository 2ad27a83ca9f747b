/** Keeps an archiver or a replicator running, writes its configuration file and finds its HTTP port. */
import { createReadStream, statSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { writeFile } from '#local/files.ts';
import { LOOPBACK } from '#local/ports.ts';
import { EXIT_WITH_PARENT } from '#local/programs.ts';
import { type ProcessEvent, SupervisedProcess } from '#local/supervisor.ts';

export interface CompanionOptions {
  /** The name in process events. No member can have it. */
  readonly name: 'archiver' | 'replicator';
  readonly program: string;
  readonly files: { readonly config: string; readonly log: string };
  readonly env: Readonly<Record<string, string>>;
  readonly onEvent: (event: ProcessEvent) => void;
}

export class CompanionProcess<Config> {
  readonly #files: CompanionOptions['files'];
  readonly #process: SupervisedProcess;
  /** The content of the configuration file. */
  #config = '';
  /** The offset in the log file at which the output of the current process begins. */
  #logStart = 0;
  /** Null until the current process has logged its port. */
  #port: number | null = null;

  constructor({ name, program, files, env, onEvent }: CompanionOptions) {
    this.#files = files;
    this.#process = new SupervisedProcess({
      name,
      command: process.execPath,
      args: ['--import', EXIT_WITH_PARENT, program, files.config],
      env,
      logFile: files.log,
      onEvent: (event) => {
        if (event.type === 'started') this.#logStart = statSync(files.log).size;
        this.#port = null;
        onEvent(event);
      },
    });
  }

  get pid(): number | null {
    return this.#process.pid;
  }

  /** Starts the process, or changes the configuration of the running one. */
  run(wanted: Omit<Config, 'listen'>): void {
    const config = { ...wanted, listen: { host: LOOPBACK, port: 0 } };
    const content = `${JSON.stringify(config, null, 2)}\n`;
    if (content !== this.#config) writeFile(this.#files.config, content);
    this.#config = content;
    this.#process.start();
  }

  /** Resolves to null if the process does not listen yet, or if the request fails. */
  async request<T>(send: (host: string, port: number) => Promise<T>): Promise<T | null> {
    try {
      const { pid } = this;
      const port = this.#port ?? (await this.#loggedPort());
      if (port === null || pid === null || pid !== this.pid) return null;
      this.#port = port;
      return await send(LOOPBACK, port);
    } catch {
      return null;
    }
  }

  stop(): Promise<void> {
    return this.#process.stop();
  }

  async #loggedPort(): Promise<number | null> {
    const output = await text(createReadStream(this.#files.log, { start: this.#logStart }));
    const line = output.split('\n').find((one) => one.includes('"msg":"listening"'));
    return line === undefined ? null : (JSON.parse(line) as { port: number }).port;
  }
}
