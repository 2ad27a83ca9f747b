/**
 * Decides when a cluster gets more shards (docs/how-to/autoscale.md). Pure.
 *
 * Invariants: only a target that the status has stored adds shards; only a lower `maxShards` removes them, even if the
 * status is lost or outdated.
 */
import { MIN_AUTOSCALED_SHARDS } from '#api/autoscaling/spec.ts';
import type { CLUSTER_CONDITIONS, ReasonOf } from '#api/conditions/conditions.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { EventInput } from '#control/status/event.ts';
import { type Fill, usageOf, wantedShards } from '#control/topology/capacity.ts';

const HIGH_USAGE_MS = 300_000;
const COOLDOWN_MS = 600_000;
/** Above this average usage, a step does not wait for {@link HIGH_USAGE_MS}. */
const URGENT_USAGE = 0.85;
const NEARLY_FULL = 0.9;

type AutoscalingStatus = NonNullable<MemoryClusterStatus['autoscaling']>;

export interface ScalingLimit {
  readonly reason: ReasonOf<typeof CLUSTER_CONDITIONS, 'ScalingLimited'>;
  readonly message: string;
}

export interface AutoscalingInputs {
  readonly maxShards: number;
  readonly stored: AutoscalingStatus | undefined;
  readonly previousLimit: ScalingLimit | null;
  /** The shards that are formed, or those of the backup that a new cluster is restored from. */
  readonly currentShards: number;
  /** The primaries of all shards, except empty ones that are being added or removed; null while one is missing. */
  readonly primaries: readonly (Fill & { readonly shard: string })[] | null;
  readonly evictsAllKeys: boolean;
  readonly isResharding: boolean;
  readonly wasResharding: boolean;
  /** Why no step may start now, apart from resharding; '' if one may. */
  readonly blocker: string;
}

export interface AutoscalingPlan {
  readonly status: AutoscalingStatus | undefined;
  readonly limit: ScalingLimit | null;
  readonly events: readonly EventInput[];
}

/** Returns the number of shards that the spec and the stored target ask for. */
export function requestedShards(
  { numShards, autoscaling }: Pick<MemoryClusterSpec, 'numShards' | 'autoscaling'>,
  stored: AutoscalingStatus | undefined,
  currentShards: number = stored?.targetShards ?? 0,
): number {
  if (autoscaling !== undefined)
    return Math.max(numShards, keptTarget({ ...autoscaling, stored, currentShards }));
  // The status keeps `autoscaling` until `numShards` covers the shards that it has added.
  return stored === undefined ? numShards : Math.max(numShards, currentShards);
}

/** Omits `numShards`, so that a higher value can be reverted until its shards are formed. */
function keptTarget({
  maxShards,
  stored,
  currentShards,
}: Pick<AutoscalingInputs, 'maxShards' | 'stored' | 'currentShards'>): number {
  return Math.min(
    maxShards,
    Math.max(stored?.targetShards ?? MIN_AUTOSCALED_SHARDS, currentShards),
  );
}

/** @param now RFC 3339 */
export function decideAutoscaling(inputs: AutoscalingInputs, now: string): AutoscalingPlan {
  const { maxShards, stored, primaries, isResharding, blocker } = inputs;
  const lastReshardedAt = inputs.wasResharding && !isResharding ? now : stored?.lastReshardedAt;
  const status = { targetShards: keptTarget(inputs), ...(lastReshardedAt && { lastReshardedAt }) };
  const idle = { status, limit: null, events: [] };
  if (inputs.evictsAllKeys) return idle;
  // A failover restarts neither the five minutes nor the alert.
  if (primaries === null)
    return { ...idle, status: { ...stored, ...status }, limit: inputs.previousLimit };
  const count = primaries.length;
  const wanted = wantedShards(primaries);
  const uneven = unevenShards(primaries);
  if (isResharding && (wanted > count || uneven !== null)) {
    const message = 'the data needs more memory, but the current resharding has not ended';
    return { ...idle, limit: { reason: 'ScalingDeferred', message } };
  }
  if (wanted <= count) return { ...idle, limit: uneven };

  const highUsageSince = stored?.highUsageSince ?? now;
  const waiting = { ...idle, status: { ...status, highUsageSince } };
  if (count >= maxShards) {
    const message = `the data needs ${wanted} shards, but autoscaling.maxShards is ${maxShards}`;
    return { ...waiting, limit: { reason: 'MaxShardsReached', message } };
  }
  const why =
    blocker ||
    (status.targetShards > count ? 'resharding cannot start yet' : cooldown(lastReshardedAt, now));
  if (why !== '') {
    const message = `the data needs ${wanted} shards, but ${why}`;
    return { ...waiting, limit: { reason: 'ScalingDeferred', message } };
  }
  const usage = usageOf(primaries);
  if (usage <= URGENT_USAGE && Date.parse(now) - Date.parse(highUsageSince) < HIGH_USAGE_MS)
    return waiting;
  const targetShards = Math.min(wanted, 2 * count, maxShards);
  const note = `scaling from ${count} to ${targetShards} shards, because ${Math.round(usage * 100)}% of their memory is used`;
  return {
    status: { ...status, targetShards },
    limit: null,
    events: [{ type: 'Normal', reason: 'ScalingOut', action: 'Autoscale', note }],
  };
}

function cooldown(lastReshardedAt: string | undefined, now: string): string {
  if (lastReshardedAt === undefined) return '';
  const end = new Date(Date.parse(lastReshardedAt) + COOLDOWN_MS);
  if (end.getTime() <= Date.parse(now)) return '';
  return `the pause after the last resharding lasts until ${end.toISOString()}`;
}

function unevenShards(primaries: NonNullable<AutoscalingInputs['primaries']>): ScalingLimit | null {
  const full = primaries.filter((one) => usageOf([one]) > NEARLY_FULL).map(({ shard }) => shard);
  if (full.length === 0) return null;
  const message = `shard ${truncatedList(full)} is nearly full, but the average usage needs no further shard`;
  return { reason: 'UnevenShards', message };
}
