/**
 * Defines the interface through which other parts of the shard use the member's client-serving side (`serving.ts`).
 * Each part declares the properties and methods that it needs with TypeScript's `Pick`.
 */
import type { ServerSettings } from '#engine/commands/server/settings.ts';
import type { SlowCommands } from '#engine/commands/server/slow-commands.ts';
import type { MemoryBudget } from '#protocol/config/budget.ts';
import type { Router, Scheduler, ShardState, UnitBoundaries } from '#node/session/host.ts';
import type { ClientTracking } from '#node/session/push/client-tracking.ts';
import type { Publisher } from '#node/session/push/publisher.ts';
import type { Pushes } from '#node/session/push/pushes.ts';
import type { Runner } from '#node/session/runner.ts';
import type { FunctionTable } from '#node/session/scripting/function-table.ts';
import type { ScriptCache } from '#node/session/scripting/script-cache.ts';
import type { Session, SessionHost } from '#node/session/session.ts';
import type { FollowingView } from '#node/shard/following/view.ts';
import type { RateSampler } from '#node/shard/info/rates.ts';
import type { ClientHandler } from '#node/shard/ports.ts';
import type { WriteGate } from '#node/shard/write-gate.ts';
import type { BlockedSessions } from './blocked.ts';
import type { PubSubRelay } from './pubsub-relay.ts';

export interface ServingView
  extends ShardState,
    Router<Session>,
    Scheduler<Session>,
    UnitBoundaries {
  limits: ShardState['limits'];
  budget: MemoryBudget;
  readonly settings: ServerSettings;
  readonly sessions: ReadonlyMap<number, Session>;
  readonly runner: Runner;
  readonly scripts: ScriptCache;
  readonly functions: FunctionTable;
  readonly publisher: Publisher;
  readonly pushes: Pushes;
  readonly relays: PubSubRelay;
  readonly clientTracking: ClientTracking;
  readonly blocked: BlockedSessions;
  readonly following: FollowingView;
  readonly gate: WriteGate;
  readonly slowCommands: SlowCommands;
  readonly rateSampler: RateSampler;
  readonly proxying: { readonly count: number };
  readonly migrationWaiters: {
    redirectBlocked(first: number, last: number): void;
  };
  readonly pendingReplies: number;
  readonly pendingBytes: number;
  readonly freshReplica: boolean;
  readonly electing: boolean;
  serve(session: Session): ClientHandler;
  settingsChanged(): void;
}

/** A following shard also runs its source's commands, in a session of its own. */
export type FollowingHost = ServingView & SessionHost;
