/** What plan() may ask for. Every action may be repeated; a crash between any two is harmless. */
import type {
  BootstrapRecord,
  MembershipRequest,
  MovesRequest,
  PeerHint,
  RecoverRequest,
  SetAsideRequest,
  Settings,
} from '#admin-client/wire.ts';
import type { CourierOrder } from '#operator/resources/backup-job.ts';
import type { Manifest } from '#operator/resources/manifest.ts';
import type { Owner } from '#operator/topology/balance.ts';

export type Action =
  /** Make a CA and keep it in its Secret; an existing one is never replaced. */
  | { readonly type: 'make-ca'; readonly ca: 'peer' | 'client'; readonly clusterId: string }
  /** Let the clients' CA live as long as one of these claims, so that who adopts them has it again. */
  | { readonly type: 'keep-ca'; readonly claims: readonly ClaimReference[] }
  /** Issue the certificate of a member, or the one that clients see. */
  | { readonly type: 'issue'; readonly member: string | null; readonly why: string }
  | { readonly type: 'apply'; readonly manifest: Manifest }
  /** Create, never apply over: the first to create it decides. */
  | { readonly type: 'create'; readonly manifest: Manifest }
  /** Keep the settings in their Secret before anyone is given them. */
  | { readonly type: 'store-settings'; readonly settings: Settings }
  | { readonly type: 'bootstrap'; readonly member: string; readonly record: BootstrapRecord }
  /** An empty disk that the record does not name. */
  | { readonly type: 'join'; readonly member: string; readonly record: BootstrapRecord }
  /** Asked of the leader, `member`. */
  | ({ readonly type: 'change-membership'; readonly member: string } & MembershipRequest)
  | ({ readonly type: 'set-aside'; readonly member: string } & SetAsideRequest)
  | {
      readonly type: 'put-peers';
      readonly member: string;
      readonly hash: string;
      readonly peers: readonly PeerHint[];
    }
  | { readonly type: 'put-settings'; readonly member: string; readonly settings: Settings }
  | {
      readonly type: 'label-pod';
      readonly pod: string;
      readonly uid: string;
      readonly role: string;
    }
  | {
      readonly type: 'hand-over';
      readonly member: string;
      readonly configIndex: number;
      readonly term: number;
      /** memberId; '' leaves the choice to the primary. */
      readonly target: string;
      /** The command that asked for it, to be recorded. */
      readonly command: CommandRun | null;
    }
  /** A shard without a majority goes on with this member, as a person has ordered. */
  | {
      readonly type: 'recover';
      readonly member: string;
      readonly request: Omit<RecoverRequest, 'orderedMs'>;
      readonly command: CommandRun;
    }
  /** Asked of a shard's primary: what it is to give away. */
  | ({ readonly type: 'put-moves'; readonly member: string } & MovesRequest)
  /** Decide which shard is to have which slots, by what these primaries say of them, and keep it. */
  | {
      readonly type: 'divide-slots';
      readonly members: readonly string[];
      readonly shards: readonly Owner[];
    }
  /** The shard is empty and takes no slots any more; its record says so from then on. */
  | {
      readonly type: 'retire-shard';
      readonly member: string;
      /** Its ConfigMap. */
      readonly record: string;
      readonly uid: string;
    }
  | {
      readonly type: 'remove-object';
      readonly kind: 'PersistentVolumeClaim' | 'PodDisruptionBudget' | 'Service';
      readonly name: string;
      readonly uid: string;
    }
  /** What stays of a member or shard that was taken away. */
  | {
      readonly type: 'mark-retired';
      readonly kind: 'PersistentVolumeClaim' | 'ConfigMap';
      readonly name: string;
      readonly uid: string;
      readonly state: 'soon' | 'true' | 'outgrown' | 'rebuilt';
    }
  /** Takes away what a member that has left had. */
  | {
      readonly type: 'remove-member';
      readonly member: string;
      /** uid of its StatefulSet: the last to go, so that nothing is forgotten. */
      readonly uid: string;
      /** Further objects. */
      readonly objects: readonly ObjectReference[];
      /** What has to be marked before, as `Kind/name`. */
      readonly marks: readonly string[];
      /** Its shard has no record: unless there is one by now. */
      readonly unless: string;
    }
  /** Have the first members given what their shards begin with. */
  | { readonly type: 'send-courier'; readonly order: Pick<CourierOrder, 'task' | 'backups'> }
  | { readonly type: 'dismiss-courier' }
  | { readonly type: 'delete-snapshot'; readonly name: string; readonly uid: string }
  /** Have the backup read back. */
  | { readonly type: 'verify-snapshot'; readonly name: string; readonly uid: string }
  /** Through the Eviction API; `force` deletes, for a pod that is of no use as it is. */
  | {
      readonly type: 'restart-pod';
      readonly pod: string;
      readonly uid: string;
      readonly force: boolean;
    };

export interface ObjectReference {
  readonly kind: 'PersistentVolumeClaim' | 'Service';
  readonly name: string;
  readonly uid: string;
}

export interface ClaimReference {
  readonly name: string;
  readonly uid: string;
}

/** A command given by annotation. */
export interface CommandRun {
  readonly name: string;
  readonly token: string;
}

/** Actions in phases: within one they run side by side, and a phase begins when the one before has ended. */
const PHASES: Readonly<Record<Action['type'], number>> = {
  'make-ca': 0,
  'keep-ca': 1,
  issue: 1,
  'store-settings': 1,
  apply: 2,
  create: 2,
  // 3: StatefulSets, when everything that their pods mount is there
  'put-peers': 4,
  bootstrap: 4,
  join: 4,
  'label-pod': 4,
  'send-courier': 4,
  'dismiss-courier': 4,
  'delete-snapshot': 4,
  'verify-snapshot': 4,
  'put-settings': 5,
  // after the disruption budget
  'change-membership': 5,
  'set-aside': 5,
  'hand-over': 6,
  recover: 6,
  'put-moves': 6,
  'divide-slots': 6,
  'mark-retired': 5,
  'retire-shard': 6,
  'remove-object': 6,
  'remove-member': 6,
  'restart-pod': 7,
};

export function phaseOf(action: Action): number {
  if (action.type === 'apply' && action.manifest.kind === 'StatefulSet') return 3;
  return PHASES[action.type];
}
