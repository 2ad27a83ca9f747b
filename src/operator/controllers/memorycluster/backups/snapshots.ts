/**
 * Plans a cluster's automatic Snapshots: one for each run of its schedule, kept for `snapshotRetentionLimit` days. If
 * the spec requests it, they are also copied to a second backup location and verified. At most one backup, one copy and
 * one verification are in progress. Retention never deletes a manual Snapshot, a Snapshot of an earlier cluster with
 * the same name, or the newest Snapshot that is complete, has its key and has not failed verification. Pure.
 */
import { hasLocation } from '#api/backups.ts';
import type { CLUSTER_CONDITIONS, ConditionIntent } from '#api/conditions/conditions.ts';
import { API_VERSION } from '#api/kinds.ts';
import { OPERATOR_NAME, ANNOTATIONS, LABELS } from '#api/names.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { SnapshotSummary } from '#operator/controllers/memorycluster/observed.ts';
import type { Manifest } from '#control/resources/manifest.ts';
import { scheduleOf } from './schedule.ts';
import type { Schedule } from './schedule.ts';

/** The reasons of a verification that has failed. */
const UNVERIFIED: readonly string[] = ['NotWhole', 'Unreadable'];
const DAY_MS = 86_400_000;
/** Maximum number of attempts for one run. */
const MAX_TRIES = 3;
const BETWEEN_TRIES_MS = 600_000;
/** The API server's clock, which dates a Snapshot, may be this far behind the operator's. */
const CLOCK_SKEW_MS = 300_000;
/** Age at which the problem of an unfinished Snapshot is reported on the cluster. */
const BLOCKED_MS = 600_000;

/** @param now RFC 3339 */
export function automaticSnapshots(view: ClusterView, now: string): readonly Action[] {
  const { snapshotRetentionLimit: days, backups } = view.context.spec;
  if (days === 0 || view.clusterId === '') return [];
  const { originals, copies } = automatic(view);
  const isCopied = new Set(
    view.observed.snapshots.filter(({ phase }) => phase === 'creating').map(({ copyOf }) => copyOf),
  );
  const old = [...expired(originals, days, now), ...expired(copies, days, now)].filter(
    ({ name }) => !isCopied.has(name),
  );
  return [
    ...old.map(({ name, uid }): Action => ({ type: 'delete-snapshot', name, uid })),
    ...(hasLocation(backups) ? scheduledSnapshot(view, originals, now) : []),
    ...copying(view, now),
    ...verification(view, now),
  ];
}

/** Creates the Snapshot of the current run, if one is due. */
function scheduledSnapshot(
  view: ClusterView,
  own: readonly SnapshotSummary[],
  now: string,
): readonly Action[] {
  const { context, settled } = view;
  if (!settled.every(({ serves }) => serves) || own.some(isUnfinished)) return [];
  const run = scheduleFor(view).currentRun(Date.parse(now));
  if (run === null) return [];
  const base = `${context.name}-auto-${run.stamp}`;
  const tries = own.filter(
    (one) => Date.parse(one.createdAt) >= run.dueMs - (one.name === base ? CLOCK_SKEW_MS : 0),
  );
  if (!isDue(tries, now)) return [];
  const name = freeName(view, base, tries);
  const spec = { clusterName: context.name, deletionPolicy: 'Delete' };
  return [{ type: 'create', manifest: snapshotOf(view, name, 'automated', spec) }];
}

/** Copies the newest good backup if `backupCopies` is set, once it is complete. */
function copying(view: ClusterView, now: string): readonly Action[] {
  const { backupCopies: backups } = view.context.spec;
  const { originals, copies } = automatic(view);
  const newest = originals.find(isGood);
  if (!hasLocation(backups) || newest === undefined || copies.some(isUnfinished)) return [];
  const tries = copies.filter(({ copyOf }) => copyOf === newest.name);
  if (!isDue(tries, now)) return [];
  const name = freeName(view, `${newest.name}-copy`, tries);
  const spec = { copyOf: newest.name, backups, deletionPolicy: 'Delete' };
  return [{ type: 'create', manifest: snapshotOf(view, name, 'automated', spec) }];
}

/** Requests verification of the newest backup if none was verified within `snapshotVerifyDays`. */
function verification(view: ClusterView, now: string): readonly Action[] {
  const { snapshotVerifyDays: days } = view.context.spec;
  const { originals } = automatic(view);
  const newest = originals.find(({ phase }) => phase === 'available');
  if (days === 0 || newest === undefined || newest.verify || isUnreadable(newest)) return [];
  const isRecent = originals.some(
    ({ verifiedAt }) => Date.parse(now) - Date.parse(verifiedAt) <= days * DAY_MS,
  );
  const isBusy = originals.some(({ verification: check }) => check.reason === 'Verifying');
  return isRecent || isBusy
    ? []
    : [{ type: 'verify-snapshot', name: newest.name, uid: newest.uid }];
}

/** @param tries the earlier attempts at the same Snapshot, newest first */
function isDue(tries: readonly SnapshotSummary[], now: string): boolean {
  const [last] = tries;
  if (last === undefined) return true;
  const restedMs = Date.parse(now) - Date.parse(last.createdAt);
  return last.phase === 'failed' && tries.length < MAX_TRIES && restedMs >= BETWEEN_TRIES_MS;
}

/** The name of the next attempt. Skips names that other Snapshots have, such as those of an earlier cluster. */
function freeName(
  { observed }: ClusterView,
  base: string,
  tries: readonly SnapshotSummary[],
): string {
  for (let number = tries.length + 1; ; number++) {
    const name = number === 1 ? base : `${base}-${number}`;
    if (!observed.snapshots.some((one) => one.name === name)) return name;
  }
}

function scheduleFor({ context, observed }: ClusterView): Schedule {
  const createdMs = Date.parse(observed.object.metadata.creationTimestamp ?? '');
  return scheduleOf(context.spec, { uid: context.uid, createdMs });
}

function isUnfinished({ phase }: SnapshotSummary): boolean {
  return ['', 'pending', 'creating'].includes(phase);
}

/** Returns the automatic Snapshots that have this cluster's ID, newest first. */
function automatic({ observed, clusterId }: ClusterView): {
  readonly originals: readonly SnapshotSummary[];
  readonly copies: readonly SnapshotSummary[];
} {
  const own = observed.snapshots
    .filter((one) => one.source === 'automated' && one.clusterId === clusterId)
    .toSorted((one, other) => Date.parse(other.createdAt) - Date.parse(one.createdAt));
  const { originals = [], copies = [] } = Object.groupBy(own, ({ copyOf }) =>
    copyOf === '' ? 'originals' : 'copies',
  );
  return { originals, copies };
}

function isGood(one: SnapshotSummary): boolean {
  return (
    one.phase === 'available' && !isUnreadable(one) && !UNVERIFIED.includes(one.verification.reason)
  );
}

function isUnreadable({ reason }: { readonly reason: string }): boolean {
  return reason === 'KeyMissing' || reason === 'VolumeMissing';
}

function expired(
  own: readonly SnapshotSummary[],
  days: number,
  now: string,
): readonly SnapshotSummary[] {
  // A backup that failed verification may still be intact, for example if the store did not respond.
  const complete = own.filter(({ phase }) => phase === 'available');
  const kept = [complete.find(isGood), complete.find((one) => !isUnreadable(one)), complete[0]];
  return own.filter((one) => {
    const isOver = one.phase === 'available' || one.phase === 'failed';
    const ageMs = Date.parse(now) - Date.parse(one.createdAt);
    return isOver && !kept.includes(one) && ageMs > days * DAY_MS;
  });
}

/** Builds a Snapshot manifest. It has no owner reference, because a backup outlives its cluster. */
export function snapshotOf(
  { context, clusterId, observed }: ClusterView,
  name: string,
  source: 'automated' | 'final',
  spec: object,
): Manifest {
  // The gateway may delete the final snapshot only of a cluster that it managed.
  const manager = observed.object.metadata.annotations?.[ANNOTATIONS.managedBy];
  return {
    apiVersion: API_VERSION,
    kind: 'Snapshot',
    metadata: {
      name,
      namespace: context.namespace,
      labels: { [LABELS.managedBy]: OPERATOR_NAME, [LABELS.source]: source },
      annotations: {
        [ANNOTATIONS.clusterId]: clusterId,
        [ANNOTATIONS.clusterUid]: context.uid,
        ...(source === 'final' && manager ? { [ANNOTATIONS.managedBy]: manager } : {}),
      },
    },
    spec,
  };
}

type Health = Omit<
  Extract<ConditionIntent<typeof CLUSTER_CONDITIONS>, { readonly type: 'BackupHealthy' }>,
  'type'
>;

/** @param now RFC 3339 */
export function backupHealth(view: ClusterView, now: string): Health {
  const health = scheduleHealth(view, now);
  // A lost key can be reported for weeks, and must not hide that new backups fail.
  return health.status === 'False' ? health : (unreadableBackups(view) ?? health);
}

/** Covers manual Snapshots and the log archive too, so that one alert reports every backup that cannot be read. */
function unreadableBackups({ observed }: ClusterView): Health | null {
  const [first, ...others] = observed.snapshots
    .filter(isUnreadable)
    .toSorted((one, other) => one.name.localeCompare(other.name));
  if (first !== undefined) {
    const message = `${first.name}${others.length > 0 ? ` and ${others.length} more` : ''}: ${first.message}`;
    return {
      status: 'False',
      reason: first.reason === 'KeyMissing' ? 'KeyMissing' : 'VolumeMissing',
      message,
    };
  }
  const archive = observed.previous?.conditions.find(
    (one) => one.type === 'ArchiveHealthy' && isUnreadable(one),
  );
  return archive === undefined
    ? null
    : { status: 'False', reason: 'KeyMissing', message: archive.message };
}

function scheduleHealth(view: ClusterView, now: string): Health {
  const { snapshotRetentionLimit, backups, backupCopies } = view.context.spec;
  if (snapshotRetentionLimit === 0) {
    const message = 'automatic snapshots are disabled';
    return { status: 'Unknown', reason: 'NotConfigured', message };
  }
  if (!hasLocation(backups)) {
    const message = 'automatic snapshots are enabled but have no backup location: set spec.backups';
    return { status: 'False', reason: 'NoPlace', message };
  }
  const { originals, copies } = automatic(view);
  const isOver = ({ phase }: SnapshotSummary): boolean =>
    phase === 'available' || phase === 'failed';
  const blocked = originals.find(
    (one) =>
      isUnfinished(one) &&
      one.reason !== 'Creating' &&
      Date.parse(now) - Date.parse(one.createdAt) >= BLOCKED_MS,
  );
  if (blocked !== undefined) {
    return { status: 'False', reason: 'Blocked', message: `${blocked.name}: ${blocked.message}` };
  }
  const last = originals.find(isOver);
  if (last === undefined) {
    const message = `the first automatic snapshot will be taken ${scheduleFor(view).description}`;
    return { status: 'Unknown', reason: 'NotYet', message };
  }
  if (last.phase === 'failed') {
    return { status: 'False', reason: 'LastFailed', message: `${last.name}: ${last.message}` };
  }
  if (scheduleFor(view).isOverdue(Date.parse(last.createdAt), Date.parse(now))) {
    const message = `automatic snapshots are overdue: the last one is ${last.name}`;
    return { status: 'False', reason: 'Overdue', message };
  }
  const read = originals.find(({ verification: check }) =>
    ['Whole', ...UNVERIFIED].includes(check.reason),
  );
  if (read !== undefined && read.verification.reason !== 'Whole') {
    const message = `${read.name} failed verification: ${read.verification.message}`;
    return { status: 'False', reason: 'NotWhole', message };
  }
  const copy = (hasLocation(backupCopies) ? copies : []).find(
    (one) => isOver(one) || Date.parse(now) - Date.parse(one.createdAt) > DAY_MS,
  );
  if (copy !== undefined && copy.phase !== 'available') {
    const message = `${copy.name}: ${copy.message}`;
    return { status: 'False', reason: 'CopyFailed', message };
  }
  const message = 'the last automatic snapshot is complete';
  return { status: 'True', reason: 'Succeeding', message };
}
