/**
 * Runs the emulators of Azure Blob Storage and Google Cloud Storage on free loopback ports. `sh bin/setup --emulators`
 * installs them.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '#base/testing/free-port.ts';
import { untilListening } from './s3-server.ts';

const FOLDER = join(import.meta.dirname, '../../../../node_modules/.emulators');
const AZURITE = join(FOLDER, 'azurite-3.38.0/node_modules/.bin/azurite-blob');
const FAKE_GCS = join(FOLDER, 'fake-gcs-server-1.56.1/fake-gcs-server');

export const HAS_AZURITE = existsSync(AZURITE);
export const HAS_FAKE_GCS = existsSync(FAKE_GCS);
/** The only account that Azurite has. */
export const AZURE_ACCOUNT = { name: 'tester', key: btoa('the key of the tester') };

export interface Emulator {
  readonly port: number;
  kill(): Promise<void>;
}

/** @param tlsFolder a folder with `tls.crt` and `tls.key`, which also enables access tokens; none for HTTP. */
export async function startAzurite(folder: string, tlsFolder?: string): Promise<Emulator> {
  const port = await freePort();
  const listen = ['--blobHost', '127.0.0.1', '--blobPort', String(port), '--location', folder];
  const quiet = ['--disableTelemetry', '--silent', '--skipApiVersionCheck'];
  const tls =
    tlsFolder === undefined
      ? []
      : [
          '--oauth',
          'basic',
          '--cert',
          join(tlsFolder, 'tls.crt'),
          '--key',
          join(tlsFolder, 'tls.key'),
        ];
  const AZURITE_ACCOUNTS = `${AZURE_ACCOUNT.name}:${AZURE_ACCOUNT.key}`;
  return await start(process.execPath, [AZURITE, ...listen, ...quiet, ...tls], port, {
    AZURITE_ACCOUNTS,
  });
}

/**
 * Starts the emulator with the bucket `backups`. It checks no credentials.
 * @param publicUrl the URL that it returns for uploads, if clients connect through a proxy.
 */
export async function startFakeGcs(publicUrl = '', chosenPort = 0): Promise<Emulator> {
  const port = chosenPort || (await freePort());
  const url = `http://127.0.0.1:${port}`;
  const listen = ['-scheme', 'http', '-host', '127.0.0.1', '-port', String(port)];
  const options = ['-backend', 'memory', '-log-level', 'error', '-external-url', publicUrl || url];
  const emulator = await start(FAKE_GCS, [...listen, ...options], port, {});
  await fetch(`${url}/storage/v1/b`, { method: 'POST', body: '{"name": "backups"}' });
  return emulator;
}

async function start(
  program: string,
  args: readonly string[],
  port: number,
  env: NodeJS.ProcessEnv,
): Promise<Emulator> {
  const child = spawn(program, args, { env, stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(child, 'exit');
  await untilListening(port, child);
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
  };
  return { port, kill };
}

/** Clears this machine's Google, Azure and proxy settings, disables Google's metadata lookup, and sets `variables`. */
export function setCloudEnvironment(variables: Readonly<Record<string, string>>): void {
  for (const name of Object.keys(process.env)) {
    if (/GOOGLE_|AZURE_|^STORAGE_EMULATOR|^(https?|all|no)_proxy$/i.test(name))
      delete process.env[name];
  }
  Object.assign(process.env, { METADATA_SERVER_DETECTION: 'none', ...variables });
}
