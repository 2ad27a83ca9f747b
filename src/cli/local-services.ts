/** `holdfast local --console` and `--aws`: runs the local control plane and its front ends until interrupted. */
import { shellWord } from '#base/shell-word.ts';
import { type RunningConsole, startConsole } from '#console/server/server.ts';
import type { LocalGateway } from '#gateway/local.ts';
import { errorMessage } from '#kube/errors.ts';
import type { PlaneEvent } from '#local/control-plane/context.ts';
import { LocalControlPlane } from '#local/control-plane/control-plane.ts';
import { LocalPlatform } from '#local/control-plane/platform.ts';
import { sharedFiles } from '#local/files.ts';
import { loadManifests, validateManifests } from '#local/manifest/manifest.ts';
import { canWatch, FileWatch, WATCH_MS } from '#local/manifest/watch.ts';
import { isFree, LOOPBACK } from '#local/ports.ts';
import { CommandError } from './subcommand.ts';
import { connectionLines, eventLine, seconds, untilInterrupted } from './terminal.ts';

export interface ServicesRun {
  readonly directory: string;
  /** The first port to try for new clusters; null for their `spec.port`. */
  readonly basePort: number | null;
  /** Null if the service is not requested. */
  readonly awsPort: number | null;
  readonly consolePort: number | null;
  /** The manifest files and folders. */
  readonly paths: readonly string[];
}

export async function runWithServices({
  directory,
  basePort,
  awsPort,
  consolePort,
  paths,
}: ServicesRun): Promise<void> {
  const manifests = loadManifests(paths);
  const interrupted = untilInterrupted();
  const plane = await LocalControlPlane.open({
    directory,
    manifests,
    ...(basePort === null ? {} : { basePort }),
    onEvent: (subject, event) => void print(subject, event),
  });
  const watch = new FileWatch(paths);
  const timer = canWatch(paths) ? setInterval(() => follow(plane, watch), WATCH_MS) : undefined;
  const services: (LocalGateway | RunningConsole)[] = [];
  try {
    if (awsPort !== null) services.push(await serveGateway(plane, awsPort));
    if (consolePort !== null) services.push(await serveConsole(plane, consolePort));
    console.log([...services.map(describe), 'Running until Ctrl-C.'].join('\n\n'));
    await interrupted;
    console.log('Stopping…');
  } finally {
    clearInterval(timer);
    await Promise.all(services.map((service) => service.close()));
    await plane.stop();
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

function follow(plane: LocalControlPlane, watch: FileWatch): void {
  const files = watch.poll();
  if (files === null) return;
  try {
    plane.follow(validateManifests(files));
  } catch (error) {
    console.log('The manifests are invalid, so the running clusters are unchanged:');
    for (const problem of errorMessage(error).split('\n')) console.log(`  ${problem}`);
  }
}

async function print(subject: string, event: PlaneEvent): Promise<void> {
  if (event.type === 'ready') {
    const lines = await connectionLines(event.cluster);
    console.log([`${subject}: ready after ${seconds(event.afterMs)}`, ...lines].join('\n  '));
  } else if (event.type !== 'settled' && event.type !== 'start-failed') {
    const line = event.type === 'note' ? event.message : eventLine(event);
    if (line !== null) console.log(`${subject}: ${line}`);
  }
}
