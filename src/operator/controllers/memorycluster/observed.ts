/**
 * Defines the observed state of a MemoryCluster at one moment, as plain values. observe.ts collects this state, and
 * plan() decides from it.
 */
import type { BootstrapRecord, MemberStatus, Settings, TokenTrust } from '#protocol/admin/wire.ts';
import type { BackupLocation } from '#api/backups.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { SecurityGroupTable } from '#api/network-tables.ts';
import type { RecoveryPoint } from '#api/point-in-time.ts';
import type { Parsed } from '#api/schema/parse.ts';
import type { SubnetTable } from '#api/subnet-group.ts';
import type { ArchiveSource, RecoveryTarget } from '#protocol/backup/archive-tasks.ts';
import type { MemoryLimits } from '#protocol/backup/task.ts';
import type { ArchiverStatus } from '#protocol/backup/archiver.ts';
import type { ObservedFollowing } from '#control/topology/following/inputs.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ObservedBackupJob } from '#operator/controllers/backup-job/job-state.ts';
import type { ParameterGroupEvaluation, SubnetGroupEvaluation } from '#control/groups/evaluate.ts';
import type { NodeTypes } from '#control/resources/memory.ts';
import type { PodResources } from './scheduling/placeholder-pod.ts';
import type { ObservedNode } from '#control/topology/eligible-nodes.ts';
import type { ObservedAcl } from '#control/topology/settings.ts';

/** The operator's startup configuration. */
export interface OperatorConfig {
  /** The image that new clusters are pinned to and that existing clusters upgrade to. */
  readonly image: string;
  /** The version of the operator, and therefore of the image. */
  readonly version: string;
  readonly clusterDomain: string;
  /** The operator's namespace; '' if it runs outside this Kubernetes cluster. */
  readonly namespace: string;
  readonly nodeTypes: NodeTypes;
  readonly subnets: SubnetTable;
  readonly securityGroups: SecurityGroupTable;
  /** The user ID that members run as; null lets Kubernetes assign it. */
  readonly userId: number | null;
  /**
   * How long to wait for a deleted node before replacing its volume. A node that only restarts is back within this
   * time.
   */
  readonly goneNodeMs: number;
  /** The default backup location, for clusters that set none; null if there is no default. */
  readonly backups: BackupLocation | null;
  /** True if the chart installed the admission policy that enforces `deletionProtection`. */
  readonly hasAdmissionPolicy: boolean;
}

/** The state of a certificate in its Secret. */
export interface CertificateState {
  /** Why the certificate must be issued again; null if it is still good. */
  readonly renew: 'Missing' | 'Unreadable' | 'Expiring' | 'NamesChanged' | 'OtherIssuer' | null;
  /** RFC 3339; null if there is no certificate. */
  readonly notAfter: string | null;
}

export type CaName = 'peer' | 'client';

/** The state of one of the cluster's CAs. Times are RFC 3339. */
export interface ObservedCa {
  readonly phase: 'stable' | 'trusting' | 'switching' | 'dropping';
  /** The expiry time of the CA that signs; 1970 if its certificate is unreadable. */
  readonly notAfter: string;
  /** The expiry time of the oldest CA that is still trusted. */
  readonly oldestNotAfter: string;
  /** The token of the last `rotate-ca` command; '' if the last rotation was automatic. */
  readonly token: string;
  /** When the phase began; '' in the phase `stable`. */
  readonly since: string;
  /** When all members were first seen with the certificates of this phase; '' until then. */
  readonly loadedAt: string;
}

/**
 * A write to the server certificate's Secret; see security/serving-certificate.ts. `copy` stores a certificate without
 * an overlap, and `keep` stores the one from the Secret that the members are leaving.
 */
export type SignerStep = 'keep' | 'copy' | 'announce' | 'switch' | 'drop';

/** Why the certificate from cert-manager or `tls.secretName` is not complete and current. */
export interface IssuerProblem {
  readonly reason:
    | 'Issuing'
    | 'IssuerNotSupported'
    | 'IssuerNotFound'
    | 'IssuerNotReady'
    | 'IssuerRefused'
    | 'IssuerCaMissing'
    | 'RootCaMissing'
    | 'SecretInvalid'
    | 'Expired';
  readonly message: string;
}

/** The cluster's CAs and leaf certificates. Private keys are never passed to plan(). */
export interface Certificates {
  /** null if not created yet. */
  readonly peerCa: { readonly clusterId: string } | null;
  readonly clientCa: {
    /** UIDs of the claims that own the CA's Secret and keep it after the cluster is deleted. */
    readonly keptBy: readonly string[];
  } | null;
  readonly authorities: Readonly<Record<CaName, ObservedCa | null>>;
  /** The CAs that clients should trust (PEM); '' while there is none. */
  readonly trusted: string;
  /** The source of the server certificate. */
  readonly signer: {
    /** True if the cluster's client CA signs the certificate, or is about to. */
    readonly usesOwnCa: boolean;
    /** The next write that brings the certificate in line with the spec or with cert-manager. */
    readonly step: SignerStep | null;
    /** The time of the last `announce` or `switch` (RFC 3339); '' outside a change of the signer. */
    readonly since: string;
    readonly problem: IssuerProblem | null;
    /** Whether the cert-manager Certificate must be applied or deleted. */
    readonly certificate: 'current' | 'outdated' | 'unwanted';
  };
  readonly serving: CertificateState;
  /** By member name. */
  readonly peers: ReadonlyMap<string, CertificateState>;
  /** The certificate that is presented to clients, from any issuer; null without TLS or while there is none. */
  readonly shown: {
    /** True if the certificate is also valid for the members' Services. */
    readonly namesMembers: boolean;
    /** With an issuer, whose certificate follows scaling late: the members whose Services it is valid for. */
    readonly named?: readonly string[];
    /** The expiry time of the CA that verifies the certificate (RFC 3339), if known. */
    readonly caNotAfter?: string;
    /** RFC 3339. */
    readonly notAfter: string;
  } | null;
  /** The user-supplied Secret of `tls.secretName`; null if the field is not set. */
  readonly given: {
    readonly problem: 'SecretNotFound' | 'SecretInvalid' | null;
    readonly ca: string;
  } | null;
}

/** The properties of a pod that planning needs. */
export interface ObservedPod {
  readonly name: string;
  readonly uid: string;
  readonly ip: string;
  readonly ready: boolean;
  /** When `ready` last changed (RFC 3339); '' if unknown. */
  readonly readySince: string;
  readonly deleting: boolean;
  /** True if the kubelet reports the member's container as running. */
  readonly isRunning?: boolean;
  readonly specHash: string;
  /** Kubernetes' revision of the template from which the pod was created. */
  readonly revision?: string;
  /** Identifies the certificates for which the operator last asked the kubelet to update the pod's Secrets. */
  readonly certificatesVersion?: string;
  /** The time of the last `kubectl rollout restart` before the pod was created. */
  readonly restartedAt?: string;
  /** The name of the claim that the pod mounts. */
  readonly claim: string;
  readonly roleLabel: string;
  /** The image and the resources of the member's container. */
  readonly image: string;
  readonly resources: PodResources;
  /** '' if the pod is not scheduled. */
  readonly node: string;
  /** '' if the pod's node is unknown or has no zone. */
  readonly zone: string;
  /** Why the pod has stayed unscheduled; '' if it is scheduled or the reason is not known yet. */
  readonly unschedulable: string;
  /** Since when the pod has waited for a node (RFC 3339); '' if it has one. */
  readonly unscheduledSince: string;
}

export interface ObservedMember {
  readonly name: string;
  readonly pod: ObservedPod | null;
  /** null if the member could not be queried; `error` has the reason. */
  readonly status: MemberStatus | null;
  readonly error: string;
  /** True if the member holds the data of a shard, and its version is below the baseline. `status` is then null. */
  readonly isTooOld?: boolean;
  /**
   * Identifies the peer hints last sent to the member. Kept only in memory, so a restarted operator sends them again.
   */
  readonly peersHash: string;
}

/** The state of the Secret of `storage.encryption`; null if none is set. */
export type EncryptionState = {
  readonly problem: 'SecretNotFound' | 'SecretInvalid' | null;
  /** The fingerprints of the keys of a valid Secret, in its order. */
  readonly keys?: readonly string[];
  /** Never includes the Secret's content. */
  readonly message: string;
} | null;

/** The restore state of a cluster whose spec names a backup to restore. */
export interface RestoreState {
  /** The backup to restore; null if it is not available. */
  readonly origin: { readonly backups: BackupLocation; readonly manifest: string } | null;
  /** The number of shards in the backup, if a Snapshot reports it. */
  readonly shardCount?: number;
  /** Why `origin` is null. */
  readonly problem: string;
  readonly backupJob: ObservedBackupJob;
  /** True if objects of a backup job remain to be deleted. */
  readonly hasBackupJob: boolean;
  /** Present if a past time is restored. The manifest in `origin` is then '' until the replay is complete. */
  readonly archive?: {
    /** The location of the archive. `origin` has that of the temporary backup. */
    readonly backups: BackupLocation;
    /** The value of `status.restore.request`. */
    readonly request: string;
    readonly source: ArchiveSource;
    readonly target: RecoveryTarget;
    /** The earliest time for the plan job. */
    readonly startMs: number;
    /** The limits of the archived cluster; null if it no longer exists. */
    readonly limits: MemoryLimits | null;
    /** The recorded result of the plan job. */
    readonly point: RecoveryPoint | undefined;
  };
}

export interface ObservedArchiver {
  /** null if the archiver does not respond. */
  readonly status: ArchiverStatus | null;
  /** True if it has a pod that is not terminating. */
  readonly hasPod: boolean;
  /** Why the archiver does not run as specified; '' if it does, or may still be starting. */
  readonly problem: string;
  /** Why the claim in `spec.backups` cannot hold an archive; '' if it can, or if there is none. */
  readonly claimProblem: string;
  /** True if the Secret of `backups.encryption` does not exist or has no key file. */
  readonly lacksKeyFile?: boolean;
}

/** A Snapshot of the cluster, or the Snapshot that `finalSnapshotName` names. */
export interface SnapshotSummary {
  readonly name: string;
  readonly uid: string;
  readonly source: 'manual' | 'automated' | 'final';
  /** The cluster's ID if the operator created the Snapshot; otherwise ''. */
  readonly clusterId: string;
  /** The UID of the MemoryCluster that it was created for, if the operator recorded that. */
  readonly clusterUid?: string | undefined;
  readonly phase: string;
  /** RFC 3339. */
  readonly createdAt: string;
  /** RFC 3339; '' until the Snapshot is complete. */
  readonly completedAt: string;
  /** The reason of its Ready condition. */
  readonly reason: string;
  readonly message: string;
  /** The Snapshot that this one is a copy of; '' if it is not a copy. */
  readonly copyOf: string;
  /** True once the backup job has captured every shard and reports progress. Always true for a past time. */
  readonly isCut: boolean;
  /** True if verification is requested. */
  readonly verify: boolean;
  /** RFC 3339; '' if the backup was not verified or failed verification. */
  readonly verifiedAt: string;
  /** The reason and message of its Verified condition. */
  readonly verification: { readonly reason: string; readonly message: string };
}

/** The issuer and public keys of ServiceAccount tokens. */
export interface ObservedTokenKeys {
  /** The last keys that were read; null if the cluster keeps its stored keys, or has no token user. */
  readonly signer: Pick<TokenTrust, 'issuer' | 'keys'> | null;
  /** Why the last read failed; '' if it did not, or if it returned the key of the test token. */
  readonly error: string;
  /** Why a member with these keys refuses the test token; '' if it accepts it. Absent if there is no such token. */
  readonly refusal?: string;
}

/** Why a placeholder pod was not created: the API server rejects the member's next pod, or only the placeholder. */
export interface PodRefusal {
  readonly of: 'member' | 'placeholder';
  readonly message: string;
}

/** The evidence of whether the members' next pods can be scheduled. The maps are by the name of the placeholder. */
export interface ObservedPlaceholders {
  readonly pods: ReadonlyMap<string, KubeObject>;
  readonly refusals: ReadonlyMap<string, PodRefusal>;
  /** Their sizes decide if no placeholder can be created. */
  readonly nodes: readonly ObservedNode[];
}

export interface Observed {
  readonly operator: OperatorConfig;
  readonly object: KubeObject;
  readonly cluster: Parsed<MemoryCluster>;
  /** The object's current status; undefined before the first one is written. */
  readonly previous: MemoryClusterStatus | undefined;
  /** The cluster's objects, by `Kind/name`. */
  readonly live: ReadonlyMap<string, KubeObject>;
  /** The objects and pods that have lost their labels or their owner, with the metadata that they should have. */
  readonly repairs: readonly KubeObject[];
  readonly certificates: Certificates;
  readonly encryption: EncryptionState;
  /** null if the spec names no backup to restore. */
  readonly restore: RestoreState | null;
  readonly snapshots: readonly SnapshotSummary[];
  /** null if archiving is off. */
  readonly archiver: ObservedArchiver | null;
  readonly following: ObservedFollowing;
  /** Bootstrap records by shard. */
  readonly records: ReadonlyMap<string, BootstrapRecord>;
  /** Shards in `records` that are committed to removal, even if the spec has changed since. */
  readonly retiring: ReadonlySet<string>;
  /** The removed shards. */
  readonly retired: ReadonlyMap<string, Pick<BootstrapRecord, 'shard'>>;
  /** True if the bootstrap records were recreated from adopted volumes. */
  readonly isAdopted: boolean;
  readonly members: ReadonlyMap<string, ObservedMember>;
  readonly placeholders: ObservedPlaceholders;
  /** The zone of each node; empty if the operator may not read nodes. */
  readonly nodes: ReadonlyMap<string, string>;
  /** By member name, the address of the node that runs its pod; '' if it is unknown. */
  readonly nodeAddresses: ReadonlyMap<string, string>;
  /** Zones of the nodes on which members may run. */
  readonly zones: readonly string[];
  /** True if NetworkPolicies that the operator did not create restrict the egress of the members. */
  readonly isEgressRestricted: boolean;
  readonly acl: ObservedAcl;
  readonly passwords: readonly GeneratedPassword[];
  readonly tokenKeys: ObservedTokenKeys;
  /** Each is null if the cluster uses no object of that kind. */
  readonly groups: {
    readonly parameters: ParameterGroupEvaluation | 'missing' | null;
    readonly subnets: SubnetGroupEvaluation | 'missing' | null;
  };
  /** The most recently stored settings, from their Secret; null before the first. */
  readonly settings: Settings | null;
  /** Pod failures of the first few members that are not running. */
  readonly podFailures: readonly PodFailure[];
  /** The members that do not respond and whose node is down. */
  readonly outages: readonly Outage[];
  /** The images of this operator's standbys whose source has the name of this cluster. */
  readonly standbyImages: readonly string[];
  /** True if no other cluster of this operator is unhealthy or updating. */
  readonly othersCalm: boolean;
  /** The objects that act() could not write. */
  readonly applyErrors: readonly ApplyError[];
}

/** The generated password of one user. At most one of `next` and `previous` is set. */
export interface GeneratedPassword {
  readonly user: string;
  /** The UID of the User; '' if it is unknown, because the password was recovered or its Secret was restored. */
  readonly uid: string;
  /** The password in the connection Secret. */
  readonly current: string;
  /** A new password, which is not published until the members accept it. */
  readonly next?: string;
  /** The password before the last rotation. It stays valid until it is revoked. */
  readonly previous?: string;
  /** The token of the last `rotate-password` command. */
  readonly token?: string;
}

/** Why a member is not running, as Kubernetes reports it. */
export interface PodFailure {
  readonly member: string;
  readonly reason: 'ImageUnavailable' | 'ContainerFailing' | 'PodRefused' | 'VolumeUnavailable';
  readonly message: string;
}

/** A member whose node is down. `kind` is `zone` if all nodes of that zone are down. */
export interface Outage {
  readonly member: string;
  readonly kind: 'zone' | 'node';
  readonly name: string;
}

/** An object that cannot be written. */
export interface ApplyError {
  readonly reason: 'NameTaken' | 'Refused';
  /** As `Kind/name`. */
  readonly object: string;
  /** The error message of the rejection. */
  readonly message: string;
}
