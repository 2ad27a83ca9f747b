/**
 * Defines the requests that a control plane sends to members, and derives them from the view of a shard. Every request
 * is idempotent, or names the term and the configuration for which it was planned. Pure.
 */
import type {
  ArchiveDataRequest,
  BootstrapRecord,
  MembershipRequest,
  MigrationRequest,
  PeerHint,
  RecoverRequest,
  Settings,
} from '#protocol/admin/wire.ts';
import type { Promotion } from '#control/topology/following/plan.ts';
import type { Primary, ShardView } from '#control/topology/shard.ts';

/** Identifies a command that was given by annotation. */
export interface CommandRun {
  readonly name: string;
  readonly token: string;
}

export interface Switchover {
  readonly type: 'switchover';
  readonly member: string;
  readonly configIndex: number;
  readonly term: number;
  /** The target's memberId; '' lets the primary choose. */
  readonly target: string;
  /** The command that requested the switchover, to be recorded in the status. */
  readonly command: CommandRun | null;
}

export type ShardAction =
  | { readonly type: 'bootstrap'; readonly member: string; readonly record: BootstrapRecord }
  /** Give the bootstrap record to a member with an empty disk that the record does not name. */
  | { readonly type: 'join'; readonly member: string; readonly record: BootstrapRecord }
  /** Sent to the leader, `member`. */
  | ({ readonly type: 'change-membership'; readonly member: string } & MembershipRequest)
  | ({ readonly type: 'set-aside'; readonly member: string } & ArchiveDataRequest)
  | { readonly type: 'put-settings'; readonly member: string; readonly settings: Settings }
  /** Send a shard's primary the slots that it must migrate, and their targets. */
  | ({ readonly type: 'put-moves'; readonly member: string } & MigrationRequest)
  /** End following in the shard of this primary. */
  | ({ readonly type: 'promote-shard' } & Promotion)
  | Switchover
  /** Force a shard that lost its majority to continue with this member, as an administrator requested. */
  | {
      readonly type: 'recover';
      readonly member: string;
      readonly request: Omit<RecoverRequest, 'orderedMs'>;
      readonly command: CommandRun | null;
    };

export interface PutPeers {
  readonly type: 'put-peers';
  readonly member: string;
  readonly peers: readonly PeerHint[];
}

/** Make an empty shard refuse further slots. This is permanent, so the platform records the removal first. */
export interface RetireShard {
  readonly type: 'retire-shard';
  readonly member: string;
}

export function bootstrapActions({ formation }: ShardView): readonly ShardAction[] {
  if (formation.step !== 'bootstrap') return [];
  const { members, record } = formation;
  return members.map((member) => ({ type: 'bootstrap', member, record }));
}

/** Returns the request for the shard's next membership step: replacing a lost disk, or adding or removing a member. */
export function membershipAction({ record, membership: step }: ShardView): ShardAction | null {
  if (step === null || record === undefined) return null;
  switch (step.step) {
    case 'join':
      return { type: 'join', member: step.member, record };
    case 'set-aside': {
      const { member, memberId, reason, configIndex, term } = step;
      return { type: 'set-aside', member, memberId, reason, configIndex, term };
    }
    case 'switchover': {
      const { leader: member, memberId: target, configIndex, term } = step;
      return { type: 'switchover', member, configIndex, term, target, command: null };
    }
    case 'change': {
      const { leader, change, memberId, configIndex, term } = step;
      return { type: 'change-membership', member: leader, change, memberId, configIndex, term };
    }
    default:
      return null;
  }
}

/** The caller must have stored the settings. */
export function settingsAction(
  { record, primary }: ShardView,
  settings: Settings,
): ShardAction | null {
  const isDue =
    primary !== undefined &&
    record !== undefined &&
    primary.status.settingsRevision < settings.revision;
  return isDue ? { type: 'put-settings', member: primary.name, settings } : null;
}

export function switchoverAction(
  { name, status: { configIndex, term } }: Primary,
  target = '',
  command: CommandRun | null = null,
): Switchover {
  return { type: 'switchover', member: name, configIndex, term, target, command };
}
