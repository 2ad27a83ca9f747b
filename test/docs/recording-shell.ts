/**
 * Runs commands from the manual in a real shell, with their quotes and pipes. The programs that the manual uses are
 * replaced by scripts that record their arguments. Only a few harmless programs really run.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { ROOT } from '../tiers/test-files.ts';

export interface Call {
  readonly program: string;
  readonly args: readonly string[];
  /** The standard input, from a pipe or a here-document. */
  readonly input: string;
}

const RECORDED = [
  'docker',
  'grep',
  'helm',
  'holdfast',
  'kind',
  'kubectl',
  'npm',
  'npx',
  'redis-cli',
];
const REAL = ['bash', 'cat', 'date', 'openssl', 'sed'];
/** The variables that pages ask the reader to export. */
const EXPORTED = {
  REDIS_PASSWORD: 'example',
  AWS_ACCESS_KEY_ID: 'id',
  AWS_SECRET_ACCESS_KEY: 'key',
};
const RECORDER = `#!/bin/sh
{ printf '%s\\0' "$#" "\${0##*/}" "$@"; cat; } >"$CALLS/$$"
`;

/** The shell's error output when a command fails. */
export class PasteError extends Error {
  override readonly name = 'PasteError';
}

export class RecordingShell {
  readonly #folder = mkdtempSync(join(tmpdir(), 'holdfast-pasted-'));
  /** The working directory. Like a checkout, it contains `bin/holdfast`. */
  readonly #here = join(this.#folder, 'here');
  readonly #programs = join(this.#folder, 'programs');
  readonly #calls = join(this.#folder, 'calls');

  constructor() {
    mkdirSync(join(this.#here, 'bin'), { recursive: true });
    mkdirSync(this.#programs);
    symlinkSync(join(ROOT, 'examples/production.yaml'), join(this.#here, 'production.yaml'));
    const find = `command -v ${REAL.join(' ')}`;
    const found = execFileSync('bash', ['-c', find], { encoding: 'utf8' }).trim().split('\n');
    for (const path of found) symlinkSync(path, join(this.#programs, basename(path)));
    for (const name of RECORDED)
      writeFileSync(join(this.#programs, name), RECORDER, { mode: 0o755 });
    writeFileSync(join(this.#here, 'bin/holdfast'), RECORDER, { mode: 0o755 });
  }

  /** Runs `text` and returns the recorded calls, in no particular order. */
  paste(text: string): readonly Call[] {
    rmSync(this.#calls, { recursive: true, force: true });
    mkdirSync(this.#calls);
    const { status, stderr } = spawnSync('bash', ['-euo', 'pipefail', '-c', text], {
      cwd: this.#here,
      env: { PATH: this.#programs, CALLS: this.#calls, ...EXPORTED },
      encoding: 'utf8',
      stdio: ['ignore', 'ignore', 'pipe'],
      timeout: 10_000,
    });
    if (status !== 0) throw new PasteError(stderr.trim());
    return readdirSync(this.#calls).map((name) =>
      read(readFileSync(join(this.#calls, name), 'utf8')),
    );
  }

  close(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

function read(record: string): Call {
  const [count, program, ...rest] = record.split('\0');
  return {
    program,
    args: rest.slice(0, Number(count)),
    input: rest.slice(Number(count)).join('\0'),
  };
}
