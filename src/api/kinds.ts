/**
 * Defines the custom resource kinds: their names, printer columns, rules and subresources. All code takes kind
 * names, plurals and short names from this file.
 */
import { aclRootRules, aclSpec, aclStatus } from './acl.ts';
import type { AclSpec, AclStatus } from './acl.ts';
import { memoryClusterSpec } from './memorycluster.ts';
import type { MemoryClusterSpec } from './memorycluster.ts';
import { memoryClusterRules } from './memorycluster-rules.ts';
import { memoryClusterStatus } from './memorycluster-status.ts';
import type { MemoryClusterStatus } from './memorycluster-status.ts';
import type { Resource } from './object.ts';
import {
  parameterGroupRootRules,
  parameterGroupRules,
  parameterGroupSpec,
  parameterGroupStatus,
} from './parameter-group.ts';
import type { ParameterGroupSpec, ParameterGroupStatus } from './parameter-group.ts';
import { restoreRules } from './rules/restore.ts';
import { nameRule } from './schema/rules.ts';
import type { Named, Rule } from './schema/rules.ts';
import type { Node } from './schema/schema.ts';
import { snapshotRules, snapshotSpec, snapshotStatus } from './snapshot.ts';
import type { SnapshotSpec, SnapshotStatus } from './snapshot.ts';
import {
  subnetGroupRootRules,
  subnetGroupRules,
  subnetGroupSpec,
  subnetGroupStatus,
} from './subnet-group.ts';
import type { SubnetGroupSpec, SubnetGroupStatus } from './subnet-group.ts';
import { userRootRules, userRules, userSpec, userStatus } from './user.ts';
import type { UserSpec, UserStatus } from './user.ts';

export const GROUP = 'holdfast.dev';
export const VERSION = 'v1alpha1';
export const API_VERSION = `${GROUP}/${VERSION}`;
/** `kubectl get holdfast` lists all kinds. */
export const CATEGORY = 'holdfast';

export type MemoryCluster = Resource<'MemoryCluster', MemoryClusterSpec, MemoryClusterStatus>;
export type User = Resource<'User', UserSpec, UserStatus>;
export type Acl = Resource<'ACL', AclSpec, AclStatus>;
export type Snapshot = Resource<'Snapshot', SnapshotSpec, SnapshotStatus>;
export type ParameterGroup = Resource<'ParameterGroup', ParameterGroupSpec, ParameterGroupStatus>;
export type SubnetGroup = Resource<'SubnetGroup', SubnetGroupSpec, SubnetGroupStatus>;

export interface ResourceOf {
  readonly MemoryCluster: MemoryCluster;
  readonly User: User;
  readonly ACL: Acl;
  readonly Snapshot: Snapshot;
  readonly ParameterGroup: ParameterGroup;
  readonly SubnetGroup: SubnetGroup;
}

export type Kind = keyof ResourceOf;

/** A column of `kubectl get`. It must be a scalar, because lists print as JSON. `wide` columns need `-o wide`. */
export interface Column {
  readonly name: string;
  readonly type: 'string' | 'integer' | 'date';
  readonly jsonPath: string;
  readonly wide?: boolean;
}

export interface KindDefinition {
  readonly kind: Kind;
  readonly plural: string;
  readonly singular: string;
  readonly shortName: string;
  readonly description: string;
  readonly spec: Node;
  readonly status: Node;
  /** Rules on the root object. CEL can access only the name in its metadata. */
  readonly rootRules: readonly Rule<Named>[];
  /** Transition rules on the root object, which can also read the previous status. */
  readonly updateRules?: readonly Rule<never>[];
  readonly specRules: readonly Rule<never>[];
  readonly columns: readonly Column[];
  readonly scale?: {
    readonly specReplicasPath: string;
    readonly statusReplicasPath: string;
    readonly labelSelectorPath: string;
  };
}

const ready: Column = {
  name: 'Ready',
  type: 'string',
  jsonPath: '.status.conditions[?(@.type=="Ready")].status',
};
const phase: Column = { name: 'Phase', type: 'string', jsonPath: '.status.phase' };
const clusters: Column = { name: 'Clusters', type: 'string', jsonPath: '.status.display.clusters' };
const age: Column = { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' };

const memoryCluster: KindDefinition = {
  kind: 'MemoryCluster',
  plural: 'memoryclusters',
  singular: 'memorycluster',
  shortName: 'hfc',
  description:
    'A durable, Redis-compatible in-memory database. Its shards together own the 16384 hash slots.',
  spec: memoryClusterSpec,
  status: memoryClusterStatus,
  rootRules: [nameRule('N1')],
  updateRules: restoreRules,
  specRules: memoryClusterRules,
  columns: [
    ready,
    phase,
    { name: 'Shards', type: 'string', jsonPath: '.status.ready' },
    { name: 'Replicas', type: 'integer', jsonPath: '.spec.numReplicasPerShard' },
    { name: 'Version', type: 'string', jsonPath: '.spec.engineVersion' },
    age,
    { name: 'Endpoint', type: 'string', jsonPath: '.status.endpoint.address', wide: true },
    { name: 'Durability', type: 'string', jsonPath: '.spec.durability', wide: true },
    { name: 'AZ', type: 'string', jsonPath: '.status.availabilityMode', wide: true },
  ],
  scale: {
    specReplicasPath: '.spec.numReplicasPerShard',
    statusReplicasPath: '.status.effective.numReplicasPerShard',
    labelSelectorPath: '.status.selector',
  },
};

const user: KindDefinition = {
  kind: 'User',
  plural: 'users',
  singular: 'user',
  shortName: 'hfu',
  description: 'A Redis user, with its permissions and passwords.',
  spec: userSpec,
  status: userStatus,
  rootRules: userRootRules,
  specRules: userRules,
  columns: [
    ready,
    phase,
    { name: 'Passwords', type: 'integer', jsonPath: '.status.passwordCount' },
    age,
    { name: 'Access', type: 'string', jsonPath: '.status.accessString', wide: true },
    { name: 'Login', type: 'string', jsonPath: '.spec.authenticationMode.type', wide: true },
  ],
};

const acl: KindDefinition = {
  kind: 'ACL',
  plural: 'acls',
  singular: 'acl',
  shortName: 'hfa',
  description: 'The list of users that can connect to a cluster.',
  spec: aclSpec,
  status: aclStatus,
  rootRules: aclRootRules,
  specRules: [],
  columns: [
    ready,
    phase,
    { name: 'Users', type: 'string', jsonPath: '.status.display.users' },
    clusters,
    age,
  ],
};

const snapshot: KindDefinition = {
  kind: 'Snapshot',
  plural: 'snapshots',
  singular: 'snapshot',
  shortName: 'hfs',
  description: 'A backup of a whole cluster, stored outside the cluster.',
  spec: snapshotSpec,
  status: snapshotStatus,
  rootRules: [],
  specRules: snapshotRules,
  columns: [
    { name: 'Cluster', type: 'string', jsonPath: '.status.clusterName' },
    phase,
    { name: 'Size', type: 'string', jsonPath: '.status.size' },
    { name: 'Keys', type: 'integer', jsonPath: '.status.keys' },
    age,
    { name: 'Source', type: 'string', jsonPath: '.status.source', wide: true },
    { name: 'Place', type: 'string', jsonPath: '.status.place', wide: true },
  ],
};

const parameterGroup: KindDefinition = {
  kind: 'ParameterGroup',
  plural: 'parametergroups',
  singular: 'parametergroup',
  shortName: 'hfpg',
  description: 'Engine parameters that several clusters share.',
  spec: parameterGroupSpec,
  status: parameterGroupStatus,
  rootRules: parameterGroupRootRules,
  specRules: parameterGroupRules,
  columns: [ready, { name: 'Family', type: 'string', jsonPath: '.spec.family' }, clusters, age],
};

const subnetGroup: KindDefinition = {
  kind: 'SubnetGroup',
  plural: 'subnetgroups',
  singular: 'subnetgroup',
  shortName: 'hfsg',
  description: 'The zones in which the members of a cluster are placed.',
  spec: subnetGroupSpec,
  status: subnetGroupStatus,
  rootRules: subnetGroupRootRules,
  specRules: subnetGroupRules,
  columns: [
    ready,
    { name: 'Zones', type: 'string', jsonPath: '.status.display.zones' },
    clusters,
    age,
  ],
};

export const KINDS: Readonly<Record<Kind, KindDefinition>> = {
  MemoryCluster: memoryCluster,
  User: user,
  ACL: acl,
  Snapshot: snapshot,
  ParameterGroup: parameterGroup,
  SubnetGroup: subnetGroup,
};

export function isKind(kind: string): kind is Kind {
  return Object.hasOwn(KINDS, kind);
}
