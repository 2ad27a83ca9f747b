/**
 * Defines the actions that plan() can return for a MemoryCluster. Every action is idempotent, and a crash between any
 * two actions is safe.
 */
import type { Settings } from '#protocol/admin/wire.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Repair } from '#operator/controllers/backup-job/job-state.ts';
import type { ArchiverRequest } from '#control/resources/archiver.ts';
import type { BackupJobRequest } from '#control/resources/backup-job.ts';
import type { Manifest } from '#control/resources/manifest.ts';
import type { PlaceholderInputs, PodResources } from './scheduling/placeholder-pod.ts';
import type { ReplicatorRequest } from '#control/resources/replicator.ts';
import type { Owner } from '#control/topology/assignment/balance.ts';
import type { PutPeers, RetireShard, ShardAction } from '#control/shards/actions.ts';
import type { EventInput } from '#control/status/event.ts';
import type { CaName, GeneratedPassword, SignerStep } from './observed.ts';

/** One write to a CA's Secret; see security/ca-rotation.ts. */
export interface RotationStep {
  readonly type: 'rotate-ca';
  readonly ca: CaName;
  readonly step: 'begin' | 'confirm' | 'adopt' | 'drop' | 'end';
  /** The token of the command that requested the rotation; '' if it is automatic. */
  readonly token: string;
  /** RFC 3339. */
  readonly time: string;
}

export type CertificateAction =
  /** Create a CA and store it in its Secret. An existing CA is never replaced. */
  | { readonly type: 'make-ca'; readonly ca: CaName; readonly clusterId: string }
  /** Make these claims owners of the client CA, so that a cluster that adopts them gets the same CA. */
  | { readonly type: 'keep-ca'; readonly claims: readonly ClaimReference[] }
  | RotationStep
  /** Issue a member's peer certificate or, if `member` is null, the serving certificate for clients. */
  | { readonly type: 'issue'; readonly member: string | null; readonly why: string }
  | { readonly type: 'change-signer'; readonly step: SignerStep; readonly time: string }
  /** Apply or delete the cert-manager Certificate. */
  | { readonly type: 'request-certificate' | 'withdraw-certificate' };

export interface ApplyArchiver extends ArchiverRequest {
  readonly type: 'apply-archiver';
  /** The rotation phase of the peer CA. Each phase needs another certificate or trust bundle. */
  readonly caPhase: string;
}

export interface ApplyReplicator extends ReplicatorRequest, Pick<ApplyArchiver, 'caPhase'> {
  readonly type: 'apply-replicator';
}

export interface PlaceholderRequest extends PlaceholderInputs {
  /** The member's next pod, for a dry run. */
  readonly nextPod: Manifest;
  /** The resources of the member's running pod. */
  readonly running: PodResources;
  /** The PersistentVolume whose topology replaces `nodeTerms` if the operator may read it; '' for none. */
  readonly volume: string;
}

export interface RetireRecordedShard extends RetireShard {
  /** The name of the bootstrap record's ConfigMap, which is marked as retired afterward. */
  readonly record: string;
  readonly uid: string;
  /** If set, the record only gets this time (RFC 3339), because the archiver still needs the shard. */
  readonly waitsSince?: string;
}

/** The actions that are requests to a member. */
export type MemberRequest =
  ShardAction | RetireRecordedShard | (PutPeers & { readonly hash: string });

export type Action =
  | MemberRequest
  | CertificateAction
  | ApplyArchiver
  | { readonly type: 'delete-archiver' }
  | ApplyReplicator
  /** A stopped replicator keeps its spool. */
  | { readonly type: 'stop-replicator' | 'delete-replicator' }
  /** Annotate the pod, so that the kubelet updates its mounted Secrets. */
  | {
      readonly type: 'refresh-pod';
      readonly pod: string;
      readonly uid: string;
      readonly version: string;
    }
  /** With `readsFirst`, the manifest is compared with the object in the API server instead of the cached one. */
  | { readonly type: 'apply'; readonly manifest: Manifest; readonly readsFirst?: boolean }
  /** Give this version of the object the labels and owners that it has here. */
  | { readonly type: 'repair-metadata'; readonly object: KubeObject }
  /** Create the object and never overwrite it: the first writer wins. */
  | { readonly type: 'create'; readonly manifest: Manifest }
  | { readonly type: 'create-placeholders'; readonly requests: readonly PlaceholderRequest[] }
  /** Delete a claim that never had a volume, unless it has changed since it was observed. */
  | { readonly type: 'delete-unbound-claim'; readonly claim: KubeObject }
  /** Store the settings in their Secret before they are sent to any member. */
  | { readonly type: 'store-settings'; readonly settings: Settings }
  /** Generate the passwords that are '', store all, and delete the connection Secrets of the `removed` users. */
  | {
      readonly type: 'store-passwords';
      readonly passwords: readonly GeneratedPassword[];
      readonly removed: readonly string[];
    }
  | {
      readonly type: 'label-pod';
      readonly pod: string;
      readonly uid: string;
      readonly role: string;
    }
  /** Compute the slot assignment from the slot sizes that these primaries report, and store it. */
  | {
      readonly type: 'divide-slots';
      readonly members: readonly string[];
      readonly shards: readonly Owner[];
      readonly survey: number;
    }
  | {
      readonly type: 'remove-object';
      readonly kind: 'PersistentVolumeClaim' | 'Pod' | 'PodDisruptionBudget' | 'Service';
      readonly name: string;
      readonly uid: string;
    }
  /** Label a claim or bootstrap record that is kept after its member or shard is removed. */
  | {
      readonly type: 'mark-retired';
      /** True for the claim of a member that has left. Other claims are replaced. */
      readonly isRemoval?: boolean;
      readonly kind: 'PersistentVolumeClaim' | 'ConfigMap';
      readonly name: string;
      readonly uid: string;
      readonly state: 'soon' | 'true' | 'outgrown' | 'rebuilt';
      /** Written together with the label. */
      readonly annotations?: Readonly<Record<string, string>>;
    }
  /** Delete the objects of a member that has left its shard. */
  | {
      readonly type: 'remove-member';
      readonly member: string;
      /** The UID of its StatefulSet, which is deleted last so that an unfinished cleanup can be detected. */
      readonly uid: string;
      /** The other objects to delete. */
      readonly objects: readonly ObjectReference[];
      /** Objects that must be labeled as retired first, as `Kind/name`. */
      readonly marks: readonly string[];
    }
  /** Start the backup job for the current step of a restore. */
  | {
      readonly type: 'start-backup-job';
      readonly jobRequest: Pick<BackupJobRequest, 'task' | 'backups' | 'heldBytes' | 'tierVolume'>;
    }
  | { readonly type: 'repair-backup-job'; readonly repair: Repair }
  | { readonly type: 'delete-backup-job' }
  | { readonly type: 'delete-snapshot'; readonly name: string; readonly uid: string }
  /** Request verification of the backup. */
  | { readonly type: 'verify-snapshot'; readonly name: string; readonly uid: string }
  /** Evict the pod. With `force`, delete it instead; this is for a pod that is already unhealthy. */
  | {
      readonly type: 'restart-pod';
      readonly pod: string;
      readonly uid: string;
      readonly force: boolean;
      /** The claim that the next pod mounts. */
      readonly claim: string;
    };

export interface ObjectReference {
  readonly kind: 'PersistentVolumeClaim' | 'Service' | 'Pod';
  readonly name: string;
  readonly uid: string;
}

export interface ClaimReference {
  readonly name: string;
  readonly uid: string;
}

/**
 * The phase of each action. Actions in one phase run concurrently, and a phase starts when the previous one has ended.
 */
const PHASES: Readonly<Record<Action['type'], number>> = {
  // Clients cannot write until the promotion is complete.
  'promote-shard': 0,
  'repair-metadata': 0,
  'make-ca': 0,
  'rotate-ca': 0,
  'keep-ca': 1,
  'change-signer': 1,
  'request-certificate': 1,
  'withdraw-certificate': 1,
  issue: 1,
  'store-settings': 1,
  'store-passwords': 1,
  apply: 2,
  create: 2,
  'delete-unbound-claim': 2,
  // Phase 3 applies StatefulSets, after everything that their pods mount exists.
  'put-peers': 4,
  bootstrap: 4,
  join: 4,
  'label-pod': 4,
  'refresh-pod': 4,
  'start-backup-job': 4,
  'repair-backup-job': 4,
  'delete-backup-job': 4,
  'delete-snapshot': 4,
  'verify-snapshot': 4,
  'put-settings': 5,
  // Membership changes must follow the disruption budget update.
  'change-membership': 5,
  'set-aside': 5,
  switchover: 6,
  recover: 6,
  'put-moves': 6,
  'divide-slots': 6,
  'mark-retired': 5,
  'retire-shard': 6,
  'remove-object': 6,
  'remove-member': 6,
  'restart-pod': 7,
  // Outdated placeholders are removed first, which frees their capacity.
  'create-placeholders': 7,
  // Companions come last, so that their failures block no other action.
  'apply-archiver': 8,
  'delete-archiver': 8,
  'apply-replicator': 8,
  'stop-replicator': 8,
  'delete-replicator': 8,
};

export function phaseOf(action: Action): number {
  if (action.type === 'apply' && action.manifest.kind === 'StatefulSet') return 3;
  // The new primary gets its label first, because a Service without an endpoint refuses connections.
  if (action.type === 'label-pod' && action.role === 'replica') return 5;
  return PHASES[action.type];
}

/** Omits the Events that announce these actions. Their occasion is the UID or memberId that the action names. */
export function withoutEventsOf(
  actions: readonly Action[],
  events: readonly EventInput[],
): readonly EventInput[] {
  const occasions = new Set(
    actions.map((one) => ('uid' in one ? one.uid : 'memberId' in one ? one.memberId : null)),
  );
  return events.filter(({ occasion }) => occasion === undefined || !occasions.has(occasion));
}
