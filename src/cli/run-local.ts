/** Runs the local control plane for `holdfast local` and `holdfast restore`, and prints what it does. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Snapshot } from '#api/kinds.ts';
import { nextTask } from '#control/snapshot/task.ts';
import { errorMessage } from '#kube/errors.ts';
import type { LocalCluster } from '#local/cluster.ts';
import type { PlaneEvent } from '#local/control-plane/context.ts';
import { type ControlPlaneOptions, LocalControlPlane } from '#local/control-plane/control-plane.ts';
import { type Manifests, validateManifests } from '#local/manifest/manifest.ts';
import { canWatch, FileWatch, WATCH_MS } from '#local/manifest/watch.ts';
import type { ServicePorts } from './local-services.ts';
import { CommandError, EXIT } from './subcommand.ts';
import {
  backupSummary,
  connectionLines,
  eventLine,
  EXIT_INTERRUPTED,
  memberLines,
  seconds,
  untilInterrupted,
} from './terminal.ts';

export interface LocalRun
  extends Pick<ControlPlaneOptions, 'directory' | 'basePort' | 'clusterOptions'> {
  readonly manifests: Manifests;
  /** The manifest files and folders to watch for changes. */
  readonly paths: readonly string[];
  /** True to stop when the clusters and Snapshots match the manifests. */
  readonly once: boolean;
  /** Without front ends, only the manifests run, and a cluster that cannot start ends the command. */
  readonly services?: ServicePorts;
}

const POLL_INTERVAL_MS = 50;
/** The reasons of a Snapshot's conditions with which its backup, verification or export has failed. */
const FAILURES: ReadonlySet<string> = new Set(['Failed', 'NotWhole', 'Unreadable']);

export async function runLocal(run: LocalRun): Promise<void> {
  const { paths, once, services } = run;
  const interrupted = untilInterrupted();
  const output = new Output();
  const plane = await LocalControlPlane.open({
    ...run,
    manifestsOnly: services === undefined,
    onEvent: (subject, event) => output.print(subject, event),
  });
  const over = new AbortController();
  const watching = !once && paths.length > 0 && canWatch(paths) && watch(plane, paths, over.signal);
  try {
    if (services === undefined) {
      const end = await Promise.race([untilStarted(plane, run, output, over.signal), interrupted]);
      if (!once) await interrupted;
      else if (end === 'interrupted') process.exitCode = EXIT_INTERRUPTED;
    } else {
      const { runServices } = await import('./local-services.ts');
      await runServices(plane, services, interrupted);
    }
  } finally {
    over.abort();
    console.log('Stopping…');
    await watching;
    await plane.stop();
  }
}

/** Prints events in order, although some need the members' replies first. */
class Output {
  /** The clusters whose addresses have been printed. */
  readonly ready = new Map<string, LocalCluster>();
  /** For each cluster, the reason why a start failed. */
  readonly failures = new Map<string, string>();
  #printed = Promise.resolve();

  print(subject: string, event: PlaneEvent): void {
    this.#printed = this.#printed.then(() => this.#printNow(subject, event));
  }

  async #printNow(subject: string, event: PlaneEvent): Promise<void> {
    if (event.type === 'start-failed') {
      this.failures.set(subject, event.message);
    } else if (event.type === 'ready') {
      const lines = await connectionLines(event.cluster);
      console.log([`${subject}: ready after ${seconds(event.afterMs)}`, ...lines].join('\n  '));
      this.ready.set(subject, event.cluster);
    } else {
      const line = event.type === 'note' ? event.message : eventLine(event);
      const cluster = event.type === 'settled' ? this.ready.get(subject) : undefined;
      const members = cluster === undefined ? [] : await memberLines(cluster);
      if (line !== null) console.log([`${subject}: ${line}`, ...members].join('\n  '));
    }
  }
}

/** Waits for the clusters and Snapshots of the manifests. Rejects if a cluster cannot start. */
async function untilStarted(
  plane: LocalControlPlane,
  { manifests, once }: LocalRun,
  { ready, failures }: Output,
  over: AbortSignal,
): Promise<void> {
  const clusters = [...manifests.clusters.keys()];
  const unfinished = new Set(manifests.snapshots.keys());
  while (unfinished.size > 0 || !clusters.every((name) => ready.has(name))) {
    await sleep(POLL_INTERVAL_MS);
    if (over.aborted) return;
    const [failure] = clusters.flatMap((name) =>
      ready.has(name) ? [] : (failures.get(name) ?? []),
    );
    if (failure !== undefined) throw new CommandError(failure);
    for (const name of unfinished) {
      const snapshot = plane.store.find('Snapshot', name);
      const problem = snapshot === undefined ? '' : snapshotProblem(plane, snapshot);
      if (problem === null) continue;
      unfinished.delete(name);
      if (snapshot !== undefined) printSnapshot(snapshot, problem, manifests);
      // With `--once`, the Snapshot may be the only purpose of the run.
      if (problem !== '' && once) process.exitCode = EXIT.failed;
    }
  }
  if (once) await Promise.all([...ready.values()].map(untilMatching));
  else console.log('\nRunning until Ctrl-C.');
}

/** Waits until shards and members match the manifest. Rejects if the shard count is refused. */
async function untilMatching(cluster: LocalCluster): Promise<void> {
  await cluster.settled();
  const refused = cluster.observation?.refused ?? '';
  if (refused !== '')
    throw new CommandError(`${cluster.name} does not match its manifest: ${refused}`);
}

/** Returns null while the Snapshot has work left, and then the reason why it has failed, or ''. */
function snapshotProblem(plane: LocalControlPlane, snapshot: Snapshot): string | null {
  const { spec, status } = snapshot;
  if (nextTask(snapshot) === null) {
    return status?.conditions.find(({ reason }) => FAILURES.has(reason))?.message ?? '';
  }
  const original = plane.store.find('Snapshot', spec.copyOf);
  const isLost =
    original !== undefined &&
    original.status?.manifest === undefined &&
    snapshotProblem(plane, original) !== null;
  return isLost ? `Snapshot ${spec.copyOf} has failed` : null;
}

function printSnapshot(
  { metadata, status }: Snapshot,
  problem: string,
  { clusters }: Manifests,
): void {
  const {
    clusterName = '',
    manifest = '',
    completedAt = '',
    keys = 0,
    sizeBytes = 0,
  } = status ?? {};
  const { namespace = 'default' } = clusters.get(clusterName)?.metadata ?? {};
  const made = backupSummary(manifest, completedAt, { records: keys, sizeBytes }, namespace);
  console.log(
    `${clusterName}: snapshot ${metadata.name}: ${problem === '' ? made : `failed: ${problem}`}`,
  );
}

async function watch(
  plane: LocalControlPlane,
  paths: readonly string[],
  over: AbortSignal,
): Promise<void> {
  const saves = new FileWatch(paths);
  while (!over.aborted) {
    try {
      const files = saves.poll();
      if (files !== null) await plane.follow(validateManifests(files));
    } catch (error) {
      console.log('The manifests are invalid, so the running clusters are unchanged:');
      for (const problem of errorMessage(error).split('\n')) console.log(`  ${problem}`);
    }
    await sleep(WATCH_MS, undefined, { signal: over }).catch(() => undefined);
  }
}
