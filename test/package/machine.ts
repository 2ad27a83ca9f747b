/**
 * Imitates another person's machine: the oldest supported Node, an empty home, only basic programs on PATH, and no root.
 * It has a Git repository with the files of this checkout, including uncommitted changes.
 */
import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync } from 'node:fs';
import { realpathSync, symlinkSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify, stripVTControlCharacters } from 'node:util';
import manifest from '../../package.json' with { type: 'json' };
import { cachedPath, pathOf, PROGRAMS, readSums } from '../../tools/build/wasm/programs.ts';
import { REPOSITORY_FILES, ROOT } from '../tiers/test-files.ts';

const NOBODY = 65_534;
const IS_ROOT = process.getuid?.() === 0;

/** Git, standard utilities, and apt with the programs that it calls. Programs that this machine lacks are left out. */
const PROGRAM_NAMES =
  `git sh env awk basename cat chmod cksum cmp comm cp cut dirname expr find grep head ln ls mkdir
  mktemp mv readlink rm sed sort touch tr uname wc apt-cache apt-config apt-get base64 dpkg gpgv`.split(
    /\s+/,
  );

/** The only inherited variables. They state how to reach the registry and the Lua sources. */
const NETWORK_SETTINGS =
  /^(?:npm_config_(?:registry|cafile|proxy|https_proxy|noproxy)|(?:https?|no)_proxy|NODE_EXTRA_CA_CERTS|SSL_CERT_(?:FILE|DIR)|HOLDFAST_REDIS_SOURCE)$/i;

export interface Command {
  /** Standard output and standard error so far, without colors. */
  readonly output: () => string;
  readonly stdout: () => string;
  /** Resolves with the exit code when the command and all its children have closed their output. */
  readonly ended: Promise<number | null>;
  /** Signals the command and its children, as a terminal does. */
  readonly signal: (name: NodeJS.Signals) => void;
}

/** The oldest Node that the package declares, and the npm that it ships. */
export const OLDEST = { node: manifest.engines.node.replace('>=', ''), npm: '11.12.1' };

export class Machine {
  readonly folder = realpathSync(mkdtempSync(join(tmpdir(), 'holdfast-machine-')));
  readonly home = join(this.folder, 'home');
  readonly repository = join(this.folder, 'repository');
  /** A symbolic link, as on macOS. */
  readonly temporary = join(this.folder, 'tmp');
  readonly env: NodeJS.ProcessEnv = {
    ...Object.fromEntries(
      Object.entries(process.env).filter(([name]) => NETWORK_SETTINGS.test(name)),
    ),
    HOME: this.home,
    PATH: join(this.folder, 'bin'),
    TMPDIR: this.temporary,
  };
  readonly #running = new Set<Command>();

  async prepare(): Promise<void> {
    for (const name of ['bin', 'home', 'private']) mkdirSync(join(this.folder, name));
    symlinkSync('private', this.temporary);
    this.#linkPrograms();
    await this.#installNode();
    for (const file of REPOSITORY_FILES) cpSync(join(ROOT, file), join(this.repository, file));
    await this.#giveToUser();
    const author = '-c user.name=test -c user.email=test@localhost';
    const commit = `git init --quiet && git add --all && git ${author} commit --quiet --message copy`;
    await this.run(this.repository, commit);
  }

  /** Caches this checkout's WebAssembly programs outside the home, which saves a minute of compiling. */
  async cacheWasm(): Promise<void> {
    const caches = join(this.folder, 'caches');
    for (const program of PROGRAMS) {
      const sum = readSums(program).get(program.file) ?? '';
      cpSync(pathOf(program, program.file), cachedPath(program, sum, caches));
    }
    this.env['XDG_CACHE_HOME'] = caches;
    await this.#giveToUser(caches);
  }

  /** Starts a shell command as the machine's user. */
  start(cwd: string, line: string): Command {
    const user = IS_ROOT ? { uid: NOBODY, gid: NOBODY } : {};
    const command = commandOf(
      spawn('sh', ['-c', line], { cwd, env: this.env, detached: true, ...user }),
    );
    this.#running.add(command);
    void command.ended.then(() => this.#running.delete(command));
    return command;
  }

  /** Runs a shell command as the machine's user and returns its standard output. Throws if it fails. */
  async run(cwd: string, line: string): Promise<string> {
    const { ended, output, stdout } = this.start(cwd, line);
    if ((await ended) !== 0) throw new Error(`\`${line}\` failed:\n${output().slice(-20_000)}`);
    return stdout();
  }

  async remove(): Promise<void> {
    for (const command of this.#running) command.signal('SIGKILL');
    await rm(this.folder, { recursive: true, force: true, maxRetries: 3 });
  }

  #linkPrograms(): void {
    const folders = (process.env['PATH'] ?? '').split(delimiter);
    for (const name of PROGRAM_NAMES) {
      const path = folders.map((folder) => join(folder, name)).find((each) => existsSync(each));
      if (path !== undefined) symlinkSync(path, join(this.folder, 'bin', name));
    }
  }

  async #installNode(): Promise<void> {
    const prefix = join(this.folder, 'system');
    const platform = `${process.platform}-${process.arch}`;
    const name = platform === 'darwin-arm64' ? `node-bin-${platform}` : `node-${platform}`;
    const options = ['--no-audit', '--no-fund', '--prefer-offline', `--prefix=${prefix}`];
    await promisify(execFile)('npm', [
      'install',
      ...options,
      `${name}@${OLDEST.node}`,
      `npm@${OLDEST.npm}`,
    ]);
    symlinkSync(join(prefix, 'node_modules', name, 'bin/node'), join(this.folder, 'bin/node'));
    for (const program of ['npm', 'npx']) {
      const script = join(prefix, `node_modules/npm/bin/${program}-cli.js`);
      symlinkSync(script, join(this.folder, 'bin', program));
    }
  }

  async #giveToUser(path: string = this.folder): Promise<void> {
    if (IS_ROOT) await promisify(execFile)('chown', ['-hR', `${NOBODY}:${NOBODY}`, path]);
  }
}

function commandOf(child: ChildProcessWithoutNullStreams): Command {
  let output = '';
  let stdout = '';
  child.stdin.end();
  child.stderr.setEncoding('utf8').on('data', (text: string) => (output += text));
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
    stdout += text;
  });
  return {
    output: () => stripVTControlCharacters(output),
    stdout: () => stripVTControlCharacters(stdout),
    ended: once(child, 'close').then(() => child.exitCode),
    signal: (name) => {
      if (child.pid !== undefined) process.kill(-child.pid, name);
    },
  };
}
