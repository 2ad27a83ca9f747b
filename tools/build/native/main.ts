/**
 * Builds the native I/O module on Linux, unless it is up to date and loads into this Node. Run it with
 * `node tools/build/native/main.ts`. Without `--required`, a failure is reported but the exit code is 0.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { compile, hasCompiler, MODULE_PATH, SOURCE_FOLDER } from './compile.ts';

const LOAD = 'process.dlopen({ exports: {} }, process.argv[1], os.constants.dlopen.RTLD_NOW)';

/** Uses another process, because this one could not load a rebuilt module from the same path. */
function loads(): boolean {
  return spawnSync(process.execPath, ['-e', LOAD, MODULE_PATH]).status === 0;
}

function isCurrent(): boolean {
  const builtMs = statSync(MODULE_PATH, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const isOlder = (name: string): boolean => statSync(join(SOURCE_FOLDER, name)).mtimeMs <= builtMs;
  return readdirSync(SOURCE_FOLDER).every(isOlder) && loads();
}

function build(isRequired: boolean): void {
  // An outdated module must not outlive a failed build.
  rmSync(MODULE_PATH, { force: true });
  // Most users have no compiler, and a member reports the path that it uses.
  if (!isRequired && !hasCompiler()) return;
  compile(MODULE_PATH);
  if (loads()) return;
  rmSync(MODULE_PATH);
  throw new Error('this Node cannot load it');
}

const { values } = parseArgs({ options: { required: { type: 'boolean', default: false } } });
try {
  if (process.platform === 'linux') {
    if (!isCurrent()) build(values.required);
  } else if (values.required) {
    throw new Error('it needs Linux');
  }
} catch (error) {
  process.stderr.write(
    `Could not build the native I/O module, so members use the slower portable path: ${(error as Error).message}\n`,
  );
  if (values.required) process.exitCode = 1;
}
