/** Programs in Python, with the packages that `bin/setup --test` installs (python/requirements.txt). */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { LocalCluster } from '#local/cluster.ts';
import { APP } from './cluster.ts';
import { Program } from './program.ts';

const PYTHON = join(import.meta.dirname, '../../node_modules/.python/bin/python');
const PROGRAMS = join(import.meta.dirname, 'python');

export class PythonProgram extends Program {
  /** @param args as after `python`, in the folder of the programs */
  constructor(
    { endpoints: [{ host, port }], caFile }: LocalCluster,
    args: readonly string[],
    environment: Readonly<Record<string, string>> = {},
  ) {
    if (!existsSync(PYTHON)) throw new Error('sh bin/setup --test installs what Python needs here');
    super(PYTHON, args, PROGRAMS, {
      PYTHONDONTWRITEBYTECODE: '1',
      ADDRESS: `${host}:${port}`,
      CA_FILE: caFile,
      // instead of all that the system trusts, which redis-py reads for each connection
      SSL_CERT_FILE: caFile,
      USER_NAME: APP.username,
      PASSWORD: APP.password,
      ...environment,
    });
  }
}
