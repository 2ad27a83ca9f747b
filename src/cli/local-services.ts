/** Starts the front ends of `holdfast local --console` and `--aws`. */
import { shellWord } from '#base/shell-word.ts';
import { type RunningConsole, startConsole } from '#console/server/server.ts';
import type { LocalGateway } from '#gateway/local.ts';
import type { LocalControlPlane } from '#local/control-plane/control-plane.ts';
import { LocalPlatform } from '#local/control-plane/platform.ts';
import { sharedFiles } from '#local/files.ts';
import { isFree, LOOPBACK } from '#local/ports.ts';
import { CommandError } from './subcommand.ts';

/** A port is null if its service is not requested. */
export interface ServicePorts {
  readonly awsPort: number | null;
  readonly consolePort: number | null;
}

/** Serves the front ends until `interrupted` resolves. */
export async function runServices(
  plane: LocalControlPlane,
  { awsPort, consolePort }: ServicePorts,
  interrupted: Promise<unknown>,
): Promise<void> {
  const services: (LocalGateway | RunningConsole)[] = [];
  try {
    if (awsPort !== null) services.push(await serveGateway(plane, awsPort));
    if (consolePort !== null) services.push(await serveConsole(plane, consolePort));
    console.log([...services.map(describe), 'Running until Ctrl-C.'].join('\n\n'));
    await interrupted;
  } finally {
    await Promise.all(services.map((service) => service.close()));
  }
}

export function serveConsole(plane: LocalControlPlane, port: number): Promise<RunningConsole> {
  return startConsole({ platform: new LocalPlatform(plane), port });
}

async function serveGateway(plane: LocalControlPlane, port: number): Promise<LocalGateway> {
  if (!(await isFree(port))) {
    throw new CommandError(
      `port ${port} of ${LOOPBACK} is not available; choose another with --aws-port`,
    );
  }
  // Loaded on demand, because the AWS SDK is large.
  const { startLocalGateway } = await import('#gateway/local.ts');
  return await startLocalGateway({ plane, directory: sharedFiles(plane.directory).gateway, port });
}

function describe(service: LocalGateway | RunningConsole): string {
  if ('url' in service) return `Console: ${service.url}`;
  const lines = Object.entries(service.environment).map(
    ([name, value]) => `export ${name}=${shellWord(value)}`,
  );
  return `The MemoryDB API is ready. To use it, set these variables:\n\n${lines.join('\n')}`;
}
