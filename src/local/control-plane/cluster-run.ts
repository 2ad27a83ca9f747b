/** One run of a cluster's members, from their start in the background until they are stopped. */
import { isDeepStrictEqual } from 'node:util';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { ClusterAccess } from '#protocol/backup/task.ts';
import { errorMessage } from '#kube/errors.ts';
import { ScratchFolder } from '#local/backups/scratch-folder.ts';
import { type ClusterEvent, LocalCluster, type Observation } from '#local/cluster.ts';
import type { ClusterDefinition } from '#local/definition.ts';
import { clusterFiles } from '#local/files.ts';
import { LOOPBACK, PortError } from '#local/ports.ts';
import { describeRecoveryPoint } from '#control/topology/archive-status.ts';
import { withLiveChanges } from './changes.ts';
import { claimFolder, releaseSharedPorts } from './cluster-folder.ts';
import { announce, type PlaneContext } from './context.ts';
import { timestamp } from './file-store.ts';
import { isRestored, prepareRestore, type RestoreRun } from './restore.ts';
import type { StartOptions } from './start-options.ts';

export class ClusterRun {
  readonly #context: PlaneContext;
  readonly #options: StartOptions;
  readonly #abort = new AbortController();
  readonly #scratch: ScratchFolder;
  readonly #starting: Promise<void>;
  /** The definition that the members were last given. */
  definition: ClusterDefinition;
  /** Null until the folder and the backup are prepared. */
  cluster: LocalCluster | null = null;
  /** When all slots were first served in this run (RFC 3339); '' until then. */
  startedAt = '';
  /** The reason why the start failed; '' if it has not. */
  failure = '';
  /** The last reported reason why the cluster was not settled. */
  waitingFor = 'the members are starting';
  slotsToGo = 0;
  /** The plan of a point-in-time restore. */
  restore: MemoryClusterStatus['restore'];

  constructor(
    context: PlaneContext,
    object: MemoryCluster,
    definition: ClusterDefinition,
    options: StartOptions,
  ) {
    this.#context = context;
    this.#options = options;
    this.definition = definition;
    this.#scratch = new ScratchFolder(context.directory);
    const starting = this.#start(object).finally(this.#scratch.remove);
    this.#starting = starting.catch((error: unknown) => {
      const isTaken = error instanceof PortError && error.code === 'PORT_TAKEN';
      // The error suggests --base-port, which does not move a cluster that takes free ports.
      this.failure =
        isTaken && options.freePortsFrom !== undefined
          ? `port ${error.port} of ${LOOPBACK} is in use: stop the program that listens on it`
          : errorMessage(error);
    });
  }

  get isStarted(): boolean {
    return this.startedAt !== '';
  }

  /** Returns the latest observation if the start is complete and the observation is based on `wanted`. */
  observationOf(wanted: ClusterDefinition | null): Observation | null {
    const observation = this.cluster?.observation ?? null;
    return this.isStarted && isDeepStrictEqual(observation?.definition, wanted)
      ? observation
      : null;
  }

  async apply(definition: ClusterDefinition): Promise<void> {
    this.definition = definition;
    await this.cluster?.follow(definition);
  }

  /** Gives the members the keys of `wanted`, and resolves to true if they could start again with these. */
  async prepareRestart(wanted: ClusterDefinition): Promise<boolean> {
    if (this.cluster === null || this.definition.encryptionKey === null) return true;
    const { encryptionKey } = withLiveChanges(this.definition, wanted);
    await this.apply({ ...this.definition, encryptionKey });
    // The periodic reconcile reports the error, and the members' last reports apply.
    await this.cluster.refresh().catch(() => undefined);
    return this.cluster.keys.restartBlocker(wanted.encryptionKey) === '';
  }

  /** Interrupts the start, if it is in progress, and resolves when all members have exited. */
  async stop(): Promise<void> {
    this.#abort.abort();
    await this.cluster?.stop();
    await this.#starting;
    // The interrupted start may have set a timer.
    await this.cluster?.stop();
  }

  async #start(object: MemoryCluster): Promise<void> {
    const { definition } = this;
    const { store, directory, onEvent } = this.#context;
    const { signal } = this.#abort;
    const startedAtMs = performance.now();
    const files = clusterFiles(directory, definition.name);
    if (store.isMirrored(object) && this.#options.freePortsFrom !== undefined) {
      const all = store
        .objects('MemoryCluster')
        .map(({ metadata }) => clusterFiles(directory, metadata.name));
      releaseSharedPorts(files, all);
    }
    const restores = await claimFolder(files, object, {
      adoptsAny: store.isMirrored(object),
      hasBackup: isRestored(object) || this.#options.bringContent !== undefined,
    });
    const run: RestoreRun = {
      signal,
      scratch: this.#scratch,
      onReplay: (restore) => {
        this.restore = restore;
        this.waitingFor = 'the log archive is being replayed';
        if (restore?.recoveryPoint === undefined) return;
        const note = `restoring ${describeRecoveryPoint(restore.recoveryPoint)}`;
        announce(this.#context, object, { type: 'Normal', reason: 'RecoveryPlanned', note });
      },
    };
    const prepared =
      restores && isRestored(object) ? await prepareRestore(this.#context, definition, run) : null;
    const bringContent = async (access: ClusterAccess): Promise<void> => {
      for (const what of (await prepared?.upload(access)) ?? []) {
        announce(this.#context, object, {
          type: 'Warning',
          reason: 'Restoring',
          note: `omitted: ${what}`,
        });
      }
    };
    signal.throwIfAborted();
    const cluster = new LocalCluster({
      ...this.#options,
      definition,
      directory,
      ...(prepared && { bringContent, restoredFrom: prepared.restoredFrom }),
      onEvent: (event) => this.#onEvent(event),
    });
    this.cluster = cluster;
    await cluster.start();
    signal.throwIfAborted();
    this.startedAt = timestamp();
    onEvent?.(definition.name, {
      type: 'ready',
      cluster,
      afterMs: performance.now() - startedAtMs,
    });
  }

  #onEvent(event: ClusterEvent): void {
    if (event.type === 'waiting') this.waitingFor = event.why;
    if (event.type === 'resharding') this.slotsToGo = event.slotsToGo;
    this.#context.onEvent?.(this.definition.name, event);
  }
}

/** True if every shard serves slots, and no shard or member is being added or removed. */
export function isSteady({ shards, changing }: Observation): boolean {
  return (
    changing.length === 0 &&
    shards.every(({ serves, primary }) => serves && primary?.status.slots.length !== 0)
  );
}
