/** `holdfast local --aws`: runs the local control plane and the AWS gateway until interrupted. */
import { shellWord } from '#base/shell-word.ts';
import { startLocalGateway } from '#gateway/local.ts';
import { errorMessage } from '#kube/errors.ts';
import type { PlaneEvent } from '#local/control-plane/context.ts';
import { LocalControlPlane } from '#local/control-plane/control-plane.ts';
import { sharedFiles } from '#local/files.ts';
import { loadManifests, validateManifests } from '#local/manifest/manifest.ts';
import { canWatch, FileWatch, WATCH_MS } from '#local/manifest/watch.ts';
import { isFree, LOOPBACK } from '#local/ports.ts';
import { CommandError } from './subcommand.ts';
import { connectionLines, eventLine, seconds, untilInterrupted } from './terminal.ts';

export interface GatewayRun {
  readonly directory: string;
  /** The first port to try for new clusters; null for their `spec.port`. */
  readonly basePort: number | null;
  readonly port: number;
  /** The manifest files and folders. */
  readonly paths: readonly string[];
}

export async function runWithGateway({
  directory,
  basePort,
  port,
  paths,
}: GatewayRun): Promise<void> {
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
  try {
    if (!(await isFree(port))) {
      throw new CommandError(
        `port ${port} of ${LOOPBACK} is not available; choose another with --aws-port`,
      );
    }
    const gateway = await startLocalGateway({
      plane,
      directory: sharedFiles(directory).gateway,
      port,
    });
    const lines = Object.entries(gateway.environment).map(
      ([name, value]) => `export ${name}=${shellWord(value)}`,
    );
    console.log(
      `The MemoryDB API is ready. To use it, set these variables:\n\n${lines.join('\n')}\n\nRunning until Ctrl-C.`,
    );
    await interrupted;
    console.log('Stopping…');
    await gateway.close();
  } finally {
    clearInterval(timer);
    await plane.stop();
  }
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
  } else if (event.type !== 'settled') {
    const line = event.type === 'note' ? event.message : eventLine(event);
    if (line !== null) console.log(`${subject}: ${line}`);
  }
}
