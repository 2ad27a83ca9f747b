/** Simulates a user's terminal, to run the commands in the documentation exactly as written. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Namespace } from './cluster.ts';
import { PROJECT_FOLDER } from './images.ts';
import { kubectl, run } from './shell.ts';

/** A shell in an empty temporary folder, with kubectl set to one namespace. Global npm installs go into that folder. */
export class Terminal {
  readonly folder: string;
  readonly #running: ChildProcess[] = [];

  private constructor(folder: string) {
    this.folder = folder;
  }

  static async open({ name }: Pick<Namespace, 'name'>): Promise<Terminal> {
    const folder = await mkdtemp(join(tmpdir(), 'holdfast-terminal-'));
    const terminal = new Terminal(folder);
    const settings = await kubectl(['config', 'view', '--raw', '--flatten']);
    await writeFile(terminal.#kubeconfig, settings, { mode: 0o600 });
    await terminal.paste(`kubectl config set-context --current --namespace ${name}`);
    return terminal;
  }

  /** Provides `kubectl holdfast` from this checkout. */
  async installPlugin(): Promise<void> {
    await mkdir(join(this.folder, 'bin'));
    await symlink(join(PROJECT_FOLDER, 'bin/holdfast'), join(this.folder, 'bin/kubectl-holdfast'));
  }

  /** Runs the lines with `input` on stdin, and returns their output. */
  paste(lines: string, input = ''): Promise<string> {
    const environment = {
      KUBECONFIG: this.#kubeconfig,
      npm_config_prefix: this.folder,
      PATH: [join(this.folder, 'bin'), process.env['PATH']].join(delimiter),
    };
    return run('bash', ['-euo', 'pipefail', '-c', `cd '${this.folder}'\n${lines}`], {
      environment,
      input,
    });
  }

  /** Starts a command that runs until the terminal is closed, and returns its first output line. */
  leaveRunning(line: string): Promise<string> {
    const child = spawn('bash', ['-c', `exec ${line}`], {
      cwd: this.folder,
      env: { ...process.env, KUBECONFIG: this.#kubeconfig },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    this.#running.push(child);
    return new Promise((resolve, reject) => {
      createInterface({ input: child.stdout }).once('line', resolve);
      child.once('error', reject);
      child.once('exit', (code) => reject(new Error(`${line} exited with code ${String(code)}`)));
    });
  }

  async close(): Promise<void> {
    for (const child of this.#running) child.kill();
    await rm(this.folder, { recursive: true, force: true });
  }

  get #kubeconfig(): string {
    return join(this.folder, 'kubeconfig');
  }
}
