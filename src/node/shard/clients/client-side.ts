/** Defines the interface through which a member drives its client-serving side (`serving.ts`). */
import type { ServerSettings } from '#engine/commands/server/settings.ts';
import type { Settings } from '#storage/feed/payload.ts';

export interface ClientSide {
  readonly settings: Pick<ServerSettings, 'number'>;
  readonly node: { readonly memory: { readonly dataLimitBytes: number } };
  readonly limits: { readonly writeBytes: number };
  /** The monotonic time at which this event-loop iteration started. */
  readonly turnMs: number;
  /** Sessions consume no input, because a limit of rule W9 is reached. */
  readonly overloaded: boolean;
  /** The number of connections with pending replies. */
  readonly pendingReplies: number;
  /** Some command waits for a write to reach other members' disks. */
  readonly awaitsCopies: boolean;
  /** Parked commands or searches can continue in the next event-loop iteration. */
  readonly needsTurn: boolean;
  /** A replica must apply no entry, because readers that the last one woke cannot be served yet. */
  readonly delaysEntries: boolean;
  readonly waits: { release(reason: 'migration'): void };
  readonly migrationWaiters: { slotsLeft(): void };
  /** Runs the periodic checks and takes metric samples. */
  tick(nowMs: number): void;
  /** Starts an event-loop iteration: resumes the sessions that may continue. */
  turnStarted(): void;
  /** Ends an event-loop iteration: sends the replies and pushes that may be sent. */
  turnEnded(): void;
  /** On a replica, serves the readers that the last entry woke, because the next one could delete their data. */
  beforeEntry(): void;
  receiveSearch(fromMemberId: string, bytes: Uint8Array): void;
  /** Delivers a Pub/Sub message from another member. */
  receiveMessage(bytes: Uint8Array): void;
  /** The durable log of some member, possibly this one, has advanced. */
  logAdvanced(): void;
  leaderChanged(): void;
  /** Handles a step-down (W6): the outcome of uncommitted work is unknown, so none of its output is sent. */
  steppedDown(): void;
  /** Ends the paused script with an error that its client can retry, so that entries can be applied again. */
  endScript(): void;
  /** The member has applied a settings entry and replaced its users. */
  settingsApplied(settings: Settings, parameters: ReadonlyMap<string, string>): void;
}
