/** Builds the programs of a run. This needs the network, so it precedes the run's network namespace. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { buildBaseline, commitOf } from '#bench/servers/baseline.ts';
import { buildPrograms } from '../built-programs.ts';
import type { Mutant } from '../sim/mutants.ts';
import { mutantCalled, sourcesOf } from '../sim/plant.ts';
import type { Bug, Options } from './options.ts';
import { PREVIOUS_RELEASE } from '../released/previous.ts';

export const PLANTED: Readonly<Record<Bug, Mutant>> = {
  'reply-before-commit': mutantCalled('reply before commit'),
  'no-sync': {
    name: 'log writes are not synced',
    patches: [
      {
        file: 'src/node/log/files.ts',
        find: 'return fs.openSync(path, O_RDWR | DSYNC);',
        replace: 'return fs.openSync(path, O_RDWR);',
      },
    ],
  },
};

export interface Programs {
  readonly checker: string;
  readonly powerOff: string;
  /** The folder for HOLDFAST_PROGRAMS. */
  readonly holdfast: string;
  /** The member of {@link PREVIOUS_RELEASE}; null without `--upgrade`. */
  readonly releasedMember: string | null;
}

export function buildGoPrograms(folder: string): Pick<Programs, 'checker' | 'powerOff'> {
  const cwd = join(import.meta.dirname, 'go');
  execFileSync('go', ['build', '-buildvcs=false', '-o', `${folder}/`, './...'], { cwd });
  return { checker: join(folder, 'check'), powerOff: join(folder, 'poweroff') };
}

export async function buildAll({ bug, upgrade }: Options, folder: string): Promise<Programs> {
  if (upgrade && commitOf(PREVIOUS_RELEASE) === null) {
    throw new Error(`--upgrade needs the commit ${PREVIOUS_RELEASE}: run git fetch --unshallow`);
  }
  mkdirSync(folder);
  symlinkSync(join(import.meta.dirname, '../../node_modules'), join(folder, 'node_modules'));
  return {
    ...buildGoPrograms(folder),
    holdfast: await buildPrograms(folder, bug === null ? new Map() : sourcesOf(PLANTED[bug])),
    releasedMember: upgrade
      ? buildBaseline(PREVIOUS_RELEASE, join(folder, PREVIOUS_RELEASE)).memberProgram
      : null,
  };
}
