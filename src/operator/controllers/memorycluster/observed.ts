/**
 * Everything that is known of a MemoryCluster at one moment, as plain values: what plan() decides from.
 * observe.ts gathers it.
 */
import type { BackupPlace } from '#api/backups.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { Parsed } from '#api/schema/parse.ts';
import type { CourierSight } from '#operator/controllers/backup-job/job-state.ts';
import type { KubeObject } from '#kube/object.ts';
import type { BootstrapRecord, MemberStatus, Settings } from '#admin-client/wire.ts';
import type { NodeTypes } from '#operator/resources/memory.ts';
import type { AclFacts } from '#operator/topology/settings.ts';

/** What the operator itself was started with. */
export interface OperatorConfig {
  /** The image that new clusters are pinned to, and that others follow to. */
  readonly image: string;
  /** That of the operator, and so of the image. */
  readonly version: string;
  readonly clusterDomain: string;
  /** '' when the operator does not run inside this Kubernetes. */
  readonly namespace: string;
  readonly nodeTypes: NodeTypes;
  /** What members run as; null: as Kubernetes has them run. */
  readonly userId: number | null;
  /** How long a volume waits for its node that has left Kubernetes: one that is only restarted is back by then. */
  readonly goneNodeMs: number;
  /** For clusters that name no place; null: they have none. */
  readonly backups: BackupPlace | null;
  /** True if the chart installed the admission policy that enforces `deletionProtection`. */
  readonly hasAdmissionPolicy: boolean;
}

/** A certificate as it is in its Secret. */
export interface CertificateFacts {
  /** null: it can stay. */
  readonly renew: 'Missing' | 'Unreadable' | 'Expiring' | 'NamesChanged' | 'OtherIssuer' | null;
  /** RFC 3339; null when there is none. */
  readonly notAfter: string | null;
}

/** The cluster's CAs and leaves. Keys stay in observe.ts and act.ts. */
export interface Certificates {
  /** null: not made yet. */
  readonly peerCa: { readonly clusterId: string } | null;
  readonly clientCa: {
    readonly certificate: string;
    /** uids of the claims that keep it when the cluster is deleted. */
    readonly keptBy: readonly string[];
  } | null;
  readonly serving: CertificateFacts;
  /** By member. */
  readonly peers: ReadonlyMap<string, CertificateFacts>;
  /** The one that clients see, whoever signed it; null without TLS and while there is none. */
  readonly shown: {
    /** Is it good for the members' Services, too? */
    readonly namesMembers: boolean;
    /** RFC 3339. */
    readonly notAfter: string;
  } | null;
  /** The user's own Secret for clients; null when none is named. */
  readonly given: {
    readonly problem: 'SecretNotFound' | 'SecretInvalid' | null;
    readonly ca: string;
  } | null;
}

/** A pod as it matters here. */
export interface PodFacts {
  readonly name: string;
  readonly uid: string;
  readonly ip: string;
  readonly ready: boolean;
  /** RFC 3339, since when `ready` is what it is; '' when unknown. */
  readonly readySince: string;
  readonly deleting: boolean;
  readonly specHash: string;
  /** The name of the one that it mounts. */
  readonly claim: string;
  readonly roleLabel: string;
  /** '' when its node is unknown or has no zone. */
  readonly zone: string;
  /** Why it is not scheduled, when that has lasted; '' when it is or nobody knows. */
  readonly unschedulable: string;
  /** RFC 3339, since when it waits for a node; '' when it has one. */
  readonly unscheduledSince: string;
}

export interface MemberFacts {
  readonly name: string;
  readonly pod: PodFacts | null;
  /** null: could not be asked; `error` says why. */
  readonly status: MemberStatus | null;
  readonly error: string;
  /** Does it have our latest peer hints? (In memory only: told again after an operator restart.) */
  readonly peersHash: string;
}

/** The Secret of `storage.encryption`; null when none is named. */
export type EncryptionFacts = {
  readonly problem: 'SecretNotFound' | 'SecretInvalid' | null;
  /** Without what is in it. */
  readonly message: string;
} | null;

/** Of a cluster whose spec names a backup to begin with. */
export interface RestoreFacts {
  /** null: it cannot be had (yet). */
  readonly origin: { readonly backups: BackupPlace; readonly manifest: string } | null;
  /** Why there is no origin. */
  readonly problem: string;
  readonly courier: CourierSight;
  /** Is there anything of a courier to clear up? */
  readonly hasCourier: boolean;
}

/** A Snapshot of the cluster, or one of the name of its last. */
export interface SnapshotFacts {
  readonly name: string;
  readonly uid: string;
  readonly source: 'manual' | 'automated' | 'final';
  /** Whose it is, when the operator has made it; else ''. */
  readonly clusterId: string;
  /** The UID of the MemoryCluster that it was created for, if the operator recorded that. */
  readonly clusterUid?: string | undefined;
  readonly phase: string;
  /** RFC 3339. */
  readonly createdAt: string;
  /** RFC 3339; '' before. */
  readonly completedAt: string;
  /** Of its condition Ready. */
  readonly reason: string;
  readonly message: string;
  /** The Snapshot that it is a copy of; '' when it is none. */
  readonly copyOf: string;
  /** Is it known how far its courier is? That begins when all shards are cut. */
  readonly isCut: boolean;
  /** Is it to be read back? */
  readonly verify: boolean;
  /** RFC 3339; '' when it was not read back, or not found whole. */
  readonly verifiedAt: string;
  /** Of its condition Verified. */
  readonly verdict: { readonly reason: string; readonly message: string };
}

export interface Observed {
  readonly operator: OperatorConfig;
  readonly object: KubeObject;
  readonly cluster: Parsed<MemoryCluster>;
  /** The status that the object carries; undefined at first. */
  readonly previous: MemoryClusterStatus | undefined;
  /** Cached objects of the cluster's names, by `Kind/name`. */
  readonly live: ReadonlyMap<string, KubeObject>;
  readonly certificates: Certificates;
  readonly encryption: EncryptionFacts;
  /** null: a new cluster begins empty. */
  readonly restore: RestoreFacts | null;
  readonly snapshots: readonly SnapshotFacts[];
  /** Bootstrap records by shard. */
  readonly records: ReadonlyMap<string, BootstrapRecord>;
  /** Names of those among them that are about to be taken away, whatever the spec says by now. */
  readonly retiring: ReadonlySet<string>;
  /** Those of shards that were taken away. */
  readonly retired: ReadonlyMap<string, BootstrapRecord>;
  /** Records were given back to volumes of before. */
  readonly isAdopted: boolean;
  readonly members: ReadonlyMap<string, MemberFacts>;
  /** The zone of each node; none when nodes may not be read. */
  readonly nodes: ReadonlyMap<string, string>;
  /** Zones of the nodes on which members may run. */
  readonly zones: readonly string[];
  readonly acl: AclFacts;
  /** The settings last decided, from their Secret; null before the first. */
  readonly settings: Settings | null;
  /** Of the first members that do not run. */
  readonly troubles: readonly Trouble[];
  /** Is no other cluster of this operator unhealthy or on its way to another image? */
  readonly othersCalm: boolean;
  /** What act() could not write. */
  readonly obstacles: readonly Obstacle[];
}

/** Why a member does not run, in Kubernetes' words. */
export interface Trouble {
  readonly member: string;
  readonly reason: 'ImageUnavailable' | 'ContainerFailing' | 'PodRefused' | 'VolumeUnavailable';
  readonly message: string;
}

/** An object that cannot be written. */
export interface Obstacle {
  readonly reason: 'NameTaken' | 'Refused';
  /** As `Kind/name`. */
  readonly object: string;
  /** In the words of whoever refused. */
  readonly message: string;
}
