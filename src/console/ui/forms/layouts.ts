/** Arranges the fields of each kind's form. A field that no layout names appears in the last section. */
import { KINDS, type Kind } from '#api/kinds.ts';
import { fieldsOf } from '#management/model/objects/spec.ts';

export interface Layout {
  /** The paths of the fields that are always visible. */
  readonly essentials: readonly string[];
  /** The paths in each collapsed section, by title. */
  readonly sections: Readonly<Record<string, readonly string[]>>;
}

const COUNTS = ['numShards', 'numReplicasPerShard'];
const SIZE = [...COUNTS, 'resources.limits.memory', 'storage.size'];

export const SCALE_LAYOUT: Layout = {
  essentials: SIZE,
  sections: {
    Autoscaling: ['autoscaling'],
    'Node type and CPU': ['nodeType', 'resources'],
    'Data tiering': ['dataTiering'],
  },
};

export const RESTORE_LAYOUT: Layout = {
  essentials: [...COUNTS, 'aclName', 'restoreFrom.expiry'],
  sections: {},
};

export const RESTORE_TO_TIME_LAYOUT: Layout = {
  essentials: ['restoreFrom.time', 'restoreFrom.beforeFlush', ...RESTORE_LAYOUT.essentials],
  sections: { Forks: ['restoreFrom.base'] },
};

export const LAYOUTS: Readonly<Record<Kind, Layout>> = {
  MemoryCluster: complete('MemoryCluster', [...SIZE, 'aclName', 'tlsEnabled'], {
    'Engine and parameters': [
      'engine',
      'engineVersion',
      'clusterMode',
      'parameterGroupName',
      'parameters',
    ],
    'Durability and storage': [
      'durability',
      'reads',
      'asyncLossBoundMs',
      'transactionLog',
      'storage',
    ],
    Autoscaling: ['autoscaling'],
    'Data tiering': ['dataTiering'],
    Backups: [
      'snapshotRetentionLimit',
      'snapshotWindow',
      'snapshotSchedule',
      'snapshotTimeZone',
      'snapshotVerifyDays',
      'finalSnapshotName',
      'backups',
      'backupCopies',
      'backupPods',
    ],
    'Point-in-time recovery': ['pointInTimeRecovery'],
    'Change capture': ['changeCaptures'],
    'Migration and standby': ['follow'],
    'Network and certificates': [
      'port',
      'securityGroupIds',
      'tls',
      'access',
      'service',
      'external',
    ],
    'Pods and placement': [
      'nodeType',
      'subnetGroupName',
      'image',
      'serviceAccountName',
      'resources',
      'topology',
      'scheduling',
      'podMetadata',
      'imagePullSecrets',
    ],
    'Maintenance and protection': [
      'maintenanceWindow',
      'autoMinorVersionUpgrade',
      'deletionProtection',
      'paused',
      'suspend',
    ],
  }),
  Snapshot: complete('Snapshot', ['clusterName', 'deletionPolicy', 'verify'], {
    'A past time': ['time', 'beforeFlush', 'base', 'indexes'],
  }),
  User: complete('User', ['accessString', 'authenticationMode.type'], {
    'Existing Secrets and ServiceAccounts': ['authenticationMode'],
  }),
  ACL: complete('ACL', ['userNames']),
  ParameterGroup: complete('ParameterGroup', ['description', 'parameters']),
  SubnetGroup: complete('SubnetGroup', ['subnetIds', 'description']),
};

function complete(
  kind: Kind,
  essentials: readonly string[],
  sections: Layout['sections'] = {},
): Layout {
  const named = new Set([...essentials, ...Object.values(sections).flat()]);
  const rest = Object.keys(fieldsOf(KINDS[kind].spec)).filter((name) => !named.has(name));
  return {
    essentials,
    sections: rest.length === 0 ? sections : { ...sections, 'Other settings': rest },
  };
}
