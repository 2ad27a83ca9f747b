/**
 * Decides when a stream begins a new epoch. An epoch promises every change since its `start`, so it begins only when
 * the owners of all slots report the same filter, and ends when one of them reports another history.
 *
 * A *history* is a shard's generation, the origin of its definition and its following epoch. It changes with a recovery
 * from quorum loss, a changed or interrupted definition, and a promotion. A restore changes the cluster ID instead.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import type { StartReason } from '#protocol/capture/status.ts';
import type { Capture } from '#storage/keyspace/capture/capture.ts';
import type { StreamState } from '#storage/keyspace/capture/stream-state.ts';
import type { CaptureStream } from '#storage/keyspace/capture/stream.ts';
import type { Hello, Source } from './frames.ts';

export const HELLO_EVERY_MS = 1000;
/** An older hello may describe a shard that is gone. */
const HELLO_VALID_MS = 5 * HELLO_EVERY_MS;
/** The history of a new shard, which has omitted nothing. */
const UNBROKEN = historyOf(0, 0, 0);
/** By the first part of a history that differs. */
const REASONS = ['recovery', 'definition', 'forced-promotion'] as const;

export interface Cluster {
  readonly clusterId: string;
  readonly shard: string;
  /** How this shard's last period of following ended. A planned switchover loses no event. */
  readonly promotion: 'none' | 'planned' | 'other';
}

/** @param rewindIndex the last rewind of the shard time. Outbox IDs go back with it, so it counts as a recovery. */
export function historyOf(
  generation: number,
  revision: number,
  followingEpoch: number,
  rewindIndex = 0,
): string {
  const recovery = rewindIndex === 0 ? generation : `${generation}-${rewindIndex}`;
  return `${recovery}.${revision}.${followingEpoch}`;
}

/** Returns true if the events of this source continue the stream's epoch. */
export function continues(state: StreamState, shard: string, source: Source): boolean {
  const isKnown = source.history === UNBROKEN || source.history === state.histories[shard];
  return isKnown && source.filter === state.filter && state.phase !== 'closed';
}

export class Epochs {
  /** A hello or a stream has changed since the last {@link update}. */
  isDue = false;
  readonly #hellos = new Map<string, { hello: Hello; text: string; atMs: number }>();

  greet(hello: Hello, nowMs: number): void {
    const text = JSON.stringify(hello);
    const known = this.#hellos.get(hello.shard);
    this.isDue ||= known?.text !== text || nowMs - known.atMs > HELLO_VALID_MS;
    this.#hellos.set(hello.shard, { hello, text, atMs: nowMs });
  }

  /** Call it when the definitions change, because earlier hellos may predate a removal. */
  forget(): void {
    this.#hellos.clear();
  }

  /**
   * Marks an owned stream as current if its epoch continues this shard's data. Returns the change that begins its next
   * epoch, or null if none is needed or possible yet.
   */
  update(
    capture: Capture,
    stream: CaptureStream,
    cluster: Cluster,
    nowMs: number,
  ): (() => void) | null {
    const { state } = stream;
    const { sources, isComplete } = this.#sourcesOf(capture, cluster.shard, nowMs);
    const own = sources.get(cluster.shard);
    const isOurs = state?.clusterId === cluster.clusterId && stream.epoch > 0;
    stream.isCurrent = isOurs && own !== undefined && continues(state, cluster.shard, own);
    const broken = [...sources].find(([shard, one]) => isOurs && !continues(state, shard, one));
    if (!isComplete || (isOurs && broken === undefined)) return null;
    const { prefixes } = capture.definition;
    const next = {
      clusterId: cluster.clusterId,
      filter: capture.filter,
      histories: Object.fromEntries([...sources].map(([shard, { history }]) => [shard, history])),
      prefixes: [
        ...new Set([...(state?.prefixes ?? []), ...(prefixes.length > 0 ? prefixes : [''])]),
      ],
    };
    const reason = reasonOf(stream, capture.filter, cluster, [...sources.values()], broken);
    return () => {
      if (reason !== null) stream.start(reason, next);
      else if (state !== null) stream.save({ ...state, ...next });
      stream.isCurrent = true;
    };
  }

  /** Returns the shards that run the capture with its current filter, and whether they own all slots. */
  #sourcesOf(
    { name, filter }: Capture,
    ownShard: string,
    nowMs: number,
  ): { sources: Map<string, Source>; isComplete: boolean } {
    const sources = new Map<string, Source>();
    const covered = new Uint8Array(SLOT_COUNT);
    for (const [shard, { hello, atMs }] of this.#hellos) {
      const source = hello.sources.find(([capture]) => capture === name.text)?.[1];
      if (source?.filter !== filter || (shard !== ownShard && nowMs - atMs > HELLO_VALID_MS))
        continue;
      sources.set(shard, source);
      for (const [first, last] of hello.slots) covered.fill(1, first, last + 1);
    }
    return { sources, isComplete: !covered.includes(0) };
  }
}

/** Returns null if the epoch continues in this cluster. */
function reasonOf(
  { state, epoch }: CaptureStream,
  filter: number,
  { clusterId, promotion }: Cluster,
  sources: readonly Source[],
  broken: readonly [string, Source] | undefined,
): StartReason | null {
  if (state !== null && state.clusterId !== clusterId && promotion === 'none') return 'restore';
  if (state === null || state.phase === 'closed' || epoch === 0)
    return sources.every(({ coversPromotion }) => coversPromotion) ? 'promotion' : 'created';
  if (state.clusterId !== clusterId && promotion !== 'planned') return 'forced-promotion';
  if (state.filter !== filter) return 'definition';
  if (broken === undefined)
    return sources.every((one) => one.coversPromotion) ? null : 'definition';
  const [shard, { history }] = broken;
  const known = (state.histories[shard] ?? UNBROKEN).split('.');
  return REASONS[history.split('.').findIndex((part, at) => part !== known[at])];
}
