/**
 * Starts the lab, a Kubernetes cluster on this machine, and builds the images for it. The lab is the executable that
 * `HOLDFAST_LAB` names. It keeps running afterward.
 */
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Environment, succeeds } from './commands.ts';

const LAB = process.env['HOLDFAST_LAB'] ?? '';

/** Writes the environment of the end-to-end tier to the file "$1", as JSON. */
const PREPARE = `set -e
"$E2E_DRIVER" up
exports=$("$E2E_DRIVER" env)
eval "$exports"
exports=$(node test/e2e/build-images.ts)
eval "$exports"
node --print 'JSON.stringify(process.env)' >"$1"`;

/**
 * Resolves to the environment of the end-to-end tier, or to null if the lab did not start. The environment is empty if
 * there is no lab or the user chose a cluster; the tier then uses `E2E_DRIVER` or kind.
 */
export async function prepareLab(folder: string): Promise<Environment | null> {
  const isChosen = ['KUBECONFIG', 'E2E_DRIVER'].some((name) => (process.env[name] ?? '') !== '');
  if (isChosen || LAB === '') return {};
  const [log, result] = ['lab.log', 'lab.json'].map((name) => join(folder, name));
  const output = openSync(log, 'w');
  const isUp = await succeeds(['sh', '-c', PREPARE, 'sh', result], { E2E_DRIVER: LAB }, output);
  closeSync(output);
  if (isUp) return JSON.parse(readFileSync(result, 'utf8')) as Environment;
  process.stdout.write(`The lab did not start:\n${readFileSync(log, 'utf8')}`);
  return null;
}
