/** Defines the state of a change capture on one member, as CAPTURE STATUS and the admin API report it. */
import type { SlotRange } from '#base/slot.ts';
import type { CaptureDefinition } from './definition.ts';

/** The field `reason` of a `start` event. Each one tells consumers to resynchronize. */
export type StartReason =
  | 'created'
  /** The capture was declared while the cluster followed, and has every write since the promotion. */
  | 'promotion'
  | 'forced-promotion'
  | 'restore'
  | 'recovery'
  | 'definition'
  | 'gap';

/** The field `reason` of a `gap` event. */
export type GapReason = 'stream-full' | 'outbox-full' | 'large-write' | 'removed';

export interface StreamStatus {
  readonly key: string;
  readonly partition: number;
  /** A stream is `starting` until every shard has the definition. It is `full` only with `whenFull: Refuse`. */
  readonly state: 'starting' | 'open' | 'full' | 'gap';
  /** The first part of the newest ID; 0 before the first `start`. */
  readonly epoch: number;
  readonly capacityBytes: number;
  /** The events that some group has not acknowledged, and an estimate of their memory. */
  readonly backlogEvents: number;
  readonly backlogBytes: number;
  /** The age of the oldest such event; 0 without a backlog. */
  readonly backlogAgeMs: number;
  /** How long the free capacity lasts at the recent rate if no group acknowledges. Absent without recent events. */
  readonly lastsMs?: number;
  /** The group that has not acknowledged that event; '' without a backlog or without groups. */
  readonly slowestGroup: string;
  /** The number of `gap` events in the life of the stream. */
  readonly gaps: number;
}

export interface CaptureStatus {
  readonly definition: CaptureDefinition;
  /** Only a member that is `capturing` reports streams, outboxes and slots. */
  /** Only a primary of 0.3.0 reports `olderMembers`, until it has announced its format level. */
  readonly state: 'capturing' | 'replica' | 'following' | 'olderMembers' | 'nameCollision';
  /** With `nameCollision`: a key that the capture did not create, although it has a reserved name. */
  readonly collidingKey: string;
  /** The slots that this report covers. */
  readonly slots: readonly SlotRange[];
  /** The streams in these slots. */
  readonly streams: readonly StreamStatus[];
  /** The events of these slots that have not reached their streams, or whose arrival is not confirmed. */
  readonly outboxEvents: number;
  readonly outboxBytes: number;
  readonly outboxCapacityBytes: number;
  /**
   * The lowest and highest IDs of these events; 0 if there are none. To wait for all earlier events, take the highest
   * ID of reports that cover all slots. A slot is done once a later report has no events, or only ones with higher IDs.
   */
  readonly oldestOutboxId: number;
  readonly newestOutboxId: number;
  /** Counts since the process started. */
  readonly events: number;
  readonly refusedWrites: number;
}
