/** Follows Redis or Valkey. The receivers outlive each call, because the source cannot wait for the target. */
import { waitFor } from '#service/retry/wait.ts';
import { openRdb } from '#backup/job/restore-source.ts';
import { invariant } from '#base/invariant.ts';
import type { StreamPosition } from '#storage/following/state.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import {
  CUTOVER_TIMEOUT_MS,
  type CutoverResult,
  type Finding,
  type Problem,
} from '#protocol/replicator/status.ts';
import { Spool } from '#replicator/spool/spool.ts';
import type { SpoolLog } from '#replicator/spool/spool-log.ts';
import type { InitialCopy } from '#replicator/target/seeding.ts';
import type { FenceMode, Source, SourceContext } from '#replicator/target/source.ts';
import { StopFollowing } from '#replicator/target/stop.ts';
import type { Target } from '#replicator/target/target.ts';
import { Applier } from './applier.ts';
import { checkCutover, NOT_CONNECTED } from './cutover/check.ts';
import { AliasNames } from './definitions/aliases.ts';
import { readDefinitions } from './definitions/read.ts';
import { DEFINITIONS_STREAM, DefinitionSync } from './definitions/sync.ts';
import { discover, type SourceShard } from './discovery.ts';
import { Fence } from './cutover/fence.ts';
import { detailOf, positionAt } from './position.ts';
import { preflight } from './preflight.ts';
import { Receiver } from './receiver.ts';
import { ReceiverGroup, type SourceStream } from './receiver-group.ts';
import { runAll } from './tasks.ts';

export class RedisSource implements Source {
  readonly fence: Fence;
  readonly #config: RedisSourceConfig;
  readonly #context: SourceContext;
  #group: ReceiverGroup | null = null;
  #definitions: DefinitionSync | null = null;
  #appliers: readonly Applier[] = [];

  constructor(config: RedisSourceConfig, context: SourceContext) {
    this.#config = config;
    this.#context = context;
    this.fence = new Fence(config, context.config().cluster.clusterId);
  }

  get error(): Problem | null {
    const blocked = this.#appliers.find(({ problem }) => problem !== null);
    return blocked?.problem ?? this.#group?.problem ?? this.#definitions?.problem ?? null;
  }

  get isConnecting(): boolean {
    return this.#group?.streams.some(({ receiver }) => receiver.address === '') ?? true;
  }

  get warnings(): readonly Finding[] {
    return this.#definitions?.warnings ?? [];
  }

  check(): Promise<readonly Finding[]> {
    return preflight(this.#config, this.#context.config());
  }

  async seed(signal: AbortSignal): Promise<InitialCopy> {
    await this.#discardIfBroken();
    this.#group ??= await this.#startCopy();
    const group = this.#group;
    const receivers = group.streams.map(({ receiver }) => receiver);
    await waitFor(() => {
      this.#context.onProgress(
        receivers.reduce((sum, { snapshot }) => sum + snapshot.end, 0),
        0,
      );
      return group.failure !== null || receivers.every(({ origin }) => origin !== null);
    }, signal);
    signal.throwIfAborted();
    if (group.failure !== null) throw group.failure;
    const names = receivers.map(({ name }) => name);
    const folder = {
      location: 'the spool',
      read: (name: string) => readAll(receivers[names.indexOf(name)].snapshot),
    };
    const options = { manifest: 'the source', expiry: 'keep', nowMs: Date.now() } as const;
    const content = await openRdb(folder, names, options, true);
    await this.#storeAliases(group, content.searchNames);
    return {
      content,
      positions: Object.fromEntries(
        group.streams.map((stream, i) => [names[i], firstPosition(stream)]),
      ),
    };
  }

  async follow(target: Target, signal: AbortSignal): Promise<void> {
    await this.#discardIfBroken();
    this.#group ??= await this.#resume(target);
    const group = this.#group;
    for (const { receiver } of group.streams) await receiver.snapshot.reset(0);
    const isInconsistent = (): boolean =>
      group.failure instanceof StopFollowing && group.failure.reason.isInconsistent;
    const aliases = await AliasNames.open(group.spool);
    const definitions = new DefinitionSync(this.#config, group, target, aliases);
    this.#definitions = definitions;
    const options = {
      definitions,
      isOnlyStream: group.streams.length === 1,
      clusterMode: this.#context.config().clusterMode,
      spoolBytes: this.#config.spool.maxBytes,
      isReceiving: () => group.failure === null,
    };
    this.#appliers = group.streams.map((stream) => new Applier(stream, target, options));
    try {
      await runAll(
        signal,
        [definitions, ...this.#appliers].map((task) => (inner) => task.run(inner)),
      );
    } catch (error) {
      if (!isInconsistent()) throw error;
    }
    if (group.failure !== null) throw group.failure;
  }

  async cutover(target: Target, fenceMode: FenceMode = 'never'): Promise<CutoverResult> {
    const [group, definitions] = [this.#group, this.#definitions];
    if (group === null || definitions === null) return NOT_CONNECTED;
    const check = (fence: Fence | null): Promise<CutoverResult> =>
      checkCutover({ config: this.#config, group, target, definitions, fence });
    if (fenceMode === 'never') return await check(null);
    if (fenceMode === 'if-idle' && !this.fence.isSet) {
      const untilMs = performance.now() + CUTOVER_TIMEOUT_MS;
      const unfenced = await check(null);
      if (unfenced.result !== 'ready') return unfenced;
      // The caller has stopped waiting, and may have reported that the source is not fenced.
      if (performance.now() >= untilMs) return NOT_CONNECTED;
    }
    // No idle time excludes a client that writes more rarely.
    return await check(this.fence);
  }

  async close(): Promise<void> {
    await this.#group?.close();
    this.#group = null;
  }

  /** Closes the receivers if they cannot continue, and empties damaged logs so that the source sends them again. */
  async #discardIfBroken(): Promise<void> {
    if (this.#group === null) return;
    const { failure, streams } = this.#group;
    const damaged = streams.filter(
      ({ receiver }) => receiver.snapshot.isDamaged || receiver.commands.isDamaged,
    );
    if (damaged.length > 0 || (failure !== null && !(failure instanceof StopFollowing)))
      await this.close();
    for (const { receiver } of damaged) await receiver.discard();
  }

  /** Stores those names of the RDB files that the source resolves as aliases. */
  async #storeAliases({ spool }: ReceiverGroup, names: readonly string[]): Promise<void> {
    if (names.length === 0) return;
    const primaries = (await discover(this.#config)).shards.map(({ address }) => address);
    const { indexes } = await readDefinitions(this.#config, primaries, names);
    const aliases = await AliasNames.open(spool);
    for (const alias of indexes.flatMap((index) => index.aliases)) aliases.add(alias);
    await aliases.store();
  }

  async #startCopy(): Promise<ReceiverGroup> {
    const spool = await Spool.open(this.#config.spool, this.#context.config().cluster.clusterId);
    const shards =
      (await spool.readMetadata<SourceShard[]>('shards')) ?? (await discover(this.#config)).shards;
    await spool.writeMetadata('shards', shards);
    const streams: SourceStream[] = [];
    for (const { name, slots } of shards) {
      const receiver = await Receiver.open(spool, name);
      if (receiver.snapshot.end === 0) await receiver.discard();
      streams.push({ slots, receiver });
    }
    return new ReceiverGroup(this.#config, spool, streams);
  }

  async #resume(target: Target): Promise<ReceiverGroup> {
    const spool = await Spool.open(this.#config.spool, target.clusterId);
    const states = await target.read();
    const streams: SourceStream[] = [];
    for (const [name, { offset, timeMs }] of Object.entries(target.positions())) {
      if (name === DEFINITIONS_STREAM) continue;
      // The history of the highest position includes all lower positions.
      const [highest] = states
        .map(({ positions }) => positions[name])
        .sort((a, b) => b.offset - a.offset);
      const { replicationId, slots } = detailOf(highest);
      const receiver = await Receiver.open(spool, name);
      const { origin, commands } = receiver;
      if (origin === null || offset < commands.start || offset > commands.end) {
        await receiver.restartAt({ replicationId, offset, timeMs });
      }
      receiver.expose(highest.offset);
      streams.push({ slots, receiver });
    }
    return new ReceiverGroup(this.#config, spool, streams);
  }
}

/** A primary sends SELECT before its first write after a snapshot. */
function firstPosition({ receiver: { origin }, slots }: SourceStream): StreamPosition {
  invariant(origin !== null, 'the RDB file is complete');
  return positionAt(origin.offset, origin.timeMs, {
    replicationId: origin.replicationId,
    database: 0,
    slots,
  });
}

async function* readAll(log: SpoolLog): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < log.end;) {
    const chunk = await log.read(offset, log.end);
    offset += chunk.length;
    // The RDB parser expects `slice` to copy, which that of a Buffer does not.
    yield new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
  }
}
