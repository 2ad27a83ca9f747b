/** Follows another cluster through its log archive. It needs only read access to that location. */
import { Archive } from '#backup/archive/archive.ts';
import { openStore } from '#backup/store/open.ts';
import type { Store } from '#backup/store/store.ts';
import { withRecordStores } from '#backup/switchover/record.ts';
import type { ArchiveSourceConfig } from '#protocol/replicator/config.ts';
import type { CutoverResult, Finding, Problem } from '#protocol/replicator/status.ts';
import type { Source, SourceContext } from '#replicator/target/source.ts';
import type { Target } from '#replicator/target/target.ts';
import { Arbiter } from './arbiter.ts';
import { CutoverChecker } from './cutover.ts';
import { archiveFault, retryable } from './errors.ts';
import { Follower } from './follower.ts';
import { findArchive } from './locate.ts';
import { decodePositions, encodePositions } from './position.ts';
import { type CheckedCopy, openNewestBase } from './preflight.ts';
import { successorPositions } from './successor.ts';
import { withTokenDigest } from './token.ts';

const STARTING: CutoverResult = {
  result: 'waiting',
  code: 'NotFollowing',
  message: 'the replicator has not read the archive yet',
};

export class ArchiveSource implements Source {
  readonly #config: ArchiveSourceConfig;
  readonly #context: SourceContext;
  #store: Store | null = null;
  /** A decision takes longer than one request of the controller. */
  #forcing: { readonly request: string; readonly decision: Promise<CutoverResult> } | null = null;
  #target: Target | null = null;
  #running: { readonly follower: Follower; readonly cutover: CutoverChecker } | null = null;

  constructor(config: ArchiveSourceConfig, context: SourceContext) {
    this.#config = config;
    this.#context = context;
  }

  get error(): Problem | null {
    return this.#running?.follower.problem ?? null;
  }

  get isConnecting(): boolean {
    return this.#running?.follower.isConnecting ?? true;
  }

  get isDemoted(): boolean {
    return decodePositions(this.#target?.positions() ?? {}).some(({ awaited }) => awaited !== null);
  }

  async check(): Promise<readonly Finding[]> {
    try {
      return (await this.seed()).warnings;
    } catch (error) {
      return [{ severity: 'error', ...retryable(error) }];
    }
  }

  async seed(): Promise<CheckedCopy> {
    return await openNewestBase(await this.#findArchive(), this.#context.config());
  }

  /** After an interruption, the remaining shards get the positions of the demoted ones. */
  async demote(target: Target): Promise<void> {
    const demoted = (await target.read()).find(({ epoch }) => epoch === target.epoch);
    await target.demote(
      demoted?.positions ??
        encodePositions(await successorPositions(await this.#findArchive(), target)),
    );
  }

  /** The positions determine the source's ID, so a later cluster with the same name is never followed. */
  async follow(target: Target, signal: AbortSignal): Promise<void> {
    this.#target = target;
    const positions = decodePositions(target.positions());
    const clusterId = positions.at(0)?.clusterId;
    if (clusterId === undefined || !['', clusterId].includes(this.#config.clusterId)) {
      throw archiveFault(
        'OtherSource',
        'the cluster has no position in this archive: restore the previous spec.follow',
      );
    }
    const archive = new Archive(await this.#openStore(), {
      cluster: this.#config.clusterName,
      clusterId,
    });
    const follower = new Follower(archive, target, signal);
    const first = await withTokenDigest(positions, target);
    this.#running = { follower, cutover: new CutoverChecker(follower, target) };
    try {
      await follower.run(first);
    } finally {
      this.#running = null;
    }
  }

  async cutover(): Promise<CutoverResult> {
    const isRequested = this.#context.config().promotion !== undefined;
    const result = (await this.#running?.cutover.check()) ?? STARTING;
    if (result.result !== 'ready' || !isRequested) return result;
    return await this.#arbiter().claim(result.token);
  }

  async force(target: Target | null, request: string): Promise<CutoverResult> {
    const positions = decodePositions(target?.positions() ?? {});
    const isDemoting = this.#context.config().stage === 'demote';
    if (positions.length === 0 && !isDemoting) return STARTING;
    if (this.#forcing?.request !== request)
      this.#forcing = { request, decision: this.#arbiter().force({ positions, isDemoting }) };
    return await this.#forcing.decision;
  }

  close(): void {
    this.#store?.close();
  }

  #arbiter(): Arbiter {
    const { cluster, epoch } = this.#context.config();
    const { store, ownStore = store } = this.#config;
    return new Arbiter({
      withStores: (use) => withRecordStores(ownStore, store, use),
      own: { cluster: cluster.name, clusterId: cluster.clusterId, epoch },
      progress: () => this.#running?.follower ?? null,
    });
  }

  async #openStore(): Promise<Store> {
    return (this.#store ??= await openStore(this.#config));
  }

  async #findArchive(): Promise<Archive> {
    return await findArchive(
      await this.#openStore(),
      this.#config,
      this.#context.config().cluster.clusterId,
    );
  }
}
