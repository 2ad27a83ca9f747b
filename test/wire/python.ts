/** Runs Python test applications with the packages that `bin/setup --test` installs from python/requirements.txt. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { LocalCluster } from '#local/cluster.ts';
import { APP } from './cluster.ts';
import { Program } from './program.ts';

const PROGRAMS = join(import.meta.dirname, 'python');

export class PythonProgram extends Program {
  /** @param args the arguments of `python`, which runs in the python/ folder. */
  constructor(
    { endpoints: [{ host, port }], caFile }: LocalCluster,
    args: readonly string[],
    environment: Readonly<Record<string, string>> = {},
    virtualEnvironment: '.python' | '.python-search' = '.python',
  ) {
    const python = join(
      import.meta.dirname,
      '../../node_modules',
      virtualEnvironment,
      'bin/python',
    );
    if (!existsSync(python))
      throw new Error('the Python test environment is missing: run sh bin/setup --test');
    super(python, args, PROGRAMS, {
      PYTHONDONTWRITEBYTECODE: '1',
      ADDRESS: `${host}:${port}`,
      CA_FILE: caFile,
      // Replace the system CA bundle, which redis-py would read for each connection.
      SSL_CERT_FILE: caFile,
      USER_NAME: APP.username,
      PASSWORD: APP.password,
      ...environment,
    });
  }
}
