/**
 * Defines when `spec.restoreFrom` may change. These rules are attached to the root object, because they depend on the
 * status: a cluster whose field was removed too early would start empty.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { isSameTarget, TARGET_CEL } from '#api/point-in-time.ts';
import { orEmpty, type Rule, transition } from '#api/schema/rules.ts';

interface Cluster {
  readonly spec: MemoryClusterSpec;
  readonly status?: MemoryClusterStatus;
}

/** The phases of a cluster that has served clients. */
export const SERVED_PHASES: readonly string[] = ['available', 'updating', 'unavailable'];

const SOURCE_FIELDS = ['manifest', 'snapshotName', 'clusterName', 'clusterId'] as const;
const fieldCel = (object: string, field: string): string =>
  orEmpty(`${object}.spec`, ['restoreFrom', field]);
const OLD_PHASE = orEmpty('oldSelf', ['status', 'phase']);

const IS_REMOVED = `(!has(self.spec.restoreFrom) && (${SERVED_PHASES.map((phase) => `${OLD_PHASE} == '${phase}'`).join(' || ')}))`;
const IS_CORRECTED =
  `(${OLD_PHASE} == 'restore-failed' && ${orEmpty('oldSelf', ['status', 'restore', 'manifest'])} == '' && ` +
  `${fieldCel('self', 'clusterName')} != '' && ${fieldCel('oldSelf', 'clusterName')} != '')`;

function isRemoved({ spec }: Cluster, { status }: Cluster): boolean {
  return spec.restoreFrom === undefined && SERVED_PHASES.includes(status?.phase ?? '');
}

/** True if the restore of an archive has failed before it produced any data, and another one is requested. */
function isCorrected(self: Cluster, old: Cluster): boolean {
  return (
    old.status?.phase === 'restore-failed' &&
    (old.status.restore?.manifest ?? '') === '' &&
    [self, old].every(({ spec }) => (spec.restoreFrom?.clusterName ?? '') !== '')
  );
}

export const restoreRules: readonly Rule<Cluster>[] = [
  transition({
    id: 'S5',
    name: 'RestoreFromImmutable',
    field: 'spec.restoreFrom',
    cel: [
      `(${SOURCE_FIELDS.map((field) => `${fieldCel('self', field)} == ${fieldCel('oldSelf', field)}`).join(' && ')})`,
      IS_REMOVED,
      IS_CORRECTED,
    ].join(' || '),
    message:
      'restoreFrom cannot be changed to another backup: only a new cluster can be restored. It can be removed once the cluster is available',
    check: (self, old) =>
      SOURCE_FIELDS.every(
        (field) => self.spec.restoreFrom?.[field] === old.spec.restoreFrom?.[field],
      ) ||
      isRemoved(self, old) ||
      isCorrected(self, old),
  }),
  transition({
    id: 'S5',
    name: 'RestoreTargetImmutable',
    field: 'spec.restoreFrom',
    cel:
      '!has(self.spec.restoreFrom) || !has(oldSelf.spec.restoreFrom) || ' +
      `(${TARGET_CEL.isSameTarget('self.spec.restoreFrom', 'oldSelf.spec.restoreFrom')}) || ${IS_CORRECTED}`,
    message: 'restoreFrom cannot be changed to another time: only a new cluster can be restored',
    check: (self, old) => {
      const [from, before] = [self.spec.restoreFrom, old.spec.restoreFrom];
      if (from === undefined || before === undefined) return true;
      return isSameTarget(from, before) || isCorrected(self, old);
    },
  }),
];
