/**
 * Validates a MemoryCluster spec against the running cluster and computes the desired state. A rejected change does not
 * block repairs or other changes: the field keeps its last accepted value, and all other fields are applied. A new
 * cluster has no previous values, so nothing is created until its spec is accepted. The exception is a storage size or
 * class that conflicts with adopted volumes, which are kept as they are. Pure.
 */
import { type CLUSTER_CONDITIONS, isDeferral, type ReasonOf } from '#api/conditions/conditions.ts';
import { evictsAllKeys } from '#api/inactive.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { LABELS } from '#api/names.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { fieldAt, isRecord } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import {
  type CapturesDecision,
  decideCaptures,
  whyCapturesDoNotFit,
} from '#control/capture/decide.ts';
import { splitNames } from '#control/resources/certificate-names.ts';
import {
  capacityBytesOf,
  dataResources,
  keyMemoryFor,
  logResources,
} from '#control/resources/memory.ts';
import type { ContainerResources } from '#control/resources/memory.ts';
import { whyTooSmall } from '#control/topology/capacity.ts';
import type { Member } from '#control/topology/members.ts';
import { decideClusterMode } from '#control/topology/shard-count.ts';
import type { ShardsDecision } from '#control/topology/shard-count.ts';
import type { PlannedShard } from '#control/topology/shards.ts';
import { windowFor, windowMinutes } from '#control/topology/windows.ts';
import { defaultZoneSpread, usableZones } from '#control/topology/zones.ts';
import type { ZoneSpread } from '#control/topology/zones.ts';
import { narrowsUnit } from './address-units.ts';
import { scheduleError } from './backups/schedule.ts';
import { type GroupValues, resolveGroups } from './groups/resolve.ts';
import { setsOf, shardRecords } from './membership/member-list.ts';
import type { Observed } from './observed.ts';
import { decideParameters } from './parameters.ts';
import { whyStillStandalone } from './resharding/cluster-mode.ts';
import { decideShards } from './resharding/shard-count.ts';
import { containerOf } from './pod-template.ts';
import { keptEngineVersion } from './rollout/engine-version.ts';
import { decideImage, type ImageDecision } from './rollout/image.ts';
import { zoneSpreadOf } from './scheduling/live-spread.ts';
import { plaintextRefusals } from './security/source-protection.ts';
import { adoptionProblem } from './storage/adoption.ts';
import { claimsOf, clusterIdOf, isEncrypted } from './storage/claims.ts';
import { evaluateTiering, whyCapacityForbids } from './storage/tiering.ts';
import { classOf, isReplaceable, largestSize, mayHoldData } from './storage/unbound-claims.ts';

export type AcceptedReason = ReasonOf<typeof CLUSTER_CONDITIONS, 'Accepted'>;

export interface Refusal {
  readonly reason: AcceptedReason;
  readonly message: string;
}

/** The desired state of the cluster. */
export interface DesiredState extends ImageDecision {
  /** The spec, with its groups resolved and each rejected field reset to its previous value. */
  readonly spec: MemoryClusterSpec;
  readonly groupValues: GroupValues;
  /** Use these instead of `spec.changeCaptures`, which may contain rejected definitions. */
  readonly captures: readonly CaptureDefinition[];
  /** A weekly window. */
  readonly maintenanceWindow: string;
  readonly zoneSpread: ZoneSpread;
  readonly resources: { readonly data: ContainerResources; readonly log: ContainerResources };
  /** Includes the shards that are being removed. */
  readonly shards: readonly PlannedShard[];
  /** The number of shards that are formed or may hold data. */
  readonly currentShards: number;
  readonly refusals: readonly Refusal[];
  /** True for a new cluster whose spec is rejected: nothing is created. */
  readonly waits: boolean;
  /** True for a new cluster that adopts the claims of `storage.adoptClusterId`. */
  readonly adopts: boolean;
}

/** The existing parts of the cluster. Its status alone does not prove that it exists. */
interface ExistingCluster {
  readonly sets: readonly KubeObject[];
  /** The last accepted values; undefined for a new cluster. */
  readonly effective: NonNullable<Observed['previous']>['effective'];
}

type Patch = { -readonly [K in keyof MemoryClusterSpec]?: MemoryClusterSpec[K] };

const DEFAULT_RESOURCES: Pick<MemoryClusterSpec, 'resources' | 'nodeType'> = {
  resources: { requests: {}, limits: {} },
  nodeType: '',
};

/** @param written the parsed spec, with all defaults */
export function accept(observed: Observed, written: MemoryClusterSpec): DesiredState {
  const { spec: resolved, ...groups } = resolveGroups(observed, written);
  const patch: Patch = {};
  const sets = setsOf(observed);
  const isNew =
    sets.length === 0 &&
    observed.records.size === 0 &&
    (written.storage.adoptClusterId !== '' || shardRecords(observed).held.length === 0);
  const effective = isNew ? undefined : observed.previous?.effective;
  const built = { sets, effective };
  const { spec, ...tiering } = evaluateTiering(observed, sets, resolved, isNew);
  const decision = decideShards(observed, spec, sets);
  // A new cluster keeps adopted volumes as they are, so a storage rejection does not make it wait.
  const ofVolumes = evaluateStorage(observed, spec, tiering.isSizeAutomatic, patch);
  const { image, fallbackImage } = decideImage(observed, sets, effective, spec.image);
  const kept = isNew ? null : keptEngineVersion(observed, sets, spec.engineVersion);
  if (kept !== null) patch.engineVersion = kept.version;
  const refusals = [
    ...ofVolumes,
    ...groups.refusals,
    ...(tiering.refusal === null ? [] : [tiering.refusal]),
    ...evaluateShape(decision, spec, patch),
    ...(kept === null ? [] : [{ reason: kept.reason, message: kept.message }]),
    ...evaluateClusterMode(observed, built, spec, patch),
    ...evaluateEncryption(observed, built, spec, patch),
    ...evaluateRestoreSource(observed, isNew),
    ...(isNew ? plaintextRefusals(observed, spec) : []),
    ...evaluateParameters(observed, spec, patch),
    ...evaluateNames(spec),
    ...evaluateWindows(built, spec, patch),
    ...evaluateSchedule(built, spec, patch),
  ];
  const adoptionError = adoptionProblem(observed, spec, isNew);
  if (adoptionError !== null) {
    const message = `storage.adoptClusterId ${spec.storage.adoptClusterId}: ${adoptionError}`;
    refusals.push({ reason: 'AdoptionRefused', message });
  }
  const { resources, refusals: tooSmall } = evaluateResources(observed, built, {
    ...spec,
    ...patch,
  });
  const { captures, errors } = evaluateCaptures(observed, { ...spec, ...patch }, resources.data);
  refusals.push(
    ...tooSmall,
    ...errors.map((message) => ({ reason: 'CaptureRefused', message }) as const),
  );
  return {
    spec: { ...spec, ...patch },
    groupValues: groups.values,
    captures,
    image,
    fallbackImage,
    maintenanceWindow: decideWindow(observed, built, spec),
    zoneSpread: decideZoneSpread(observed, built, spec),
    resources,
    shards: decision.shards,
    currentShards: decision.currentShards,
    refusals,
    waits: isNew && refusals.some((one) => !ofVolumes.includes(one) && !isDeferral(one.reason)),
    adopts: isNew && spec.storage.adoptClusterId !== '' && adoptionError === null,
  };
}

/** Evaluates the shard count and the cluster mode. Shards that are being removed still count. */
function evaluateShape(
  { shards, refusal }: ShardsDecision,
  spec: MemoryClusterSpec,
  patch: Patch,
): readonly Refusal[] {
  const numShards = shards.length;
  patch.numShards = numShards;
  const mode = decideClusterMode(spec.clusterMode, { ...spec, numShards });
  patch.clusterMode = mode.clusterMode;
  return [
    ...(refusal === null ? [] : [refusal]),
    ...mode.refused.map((message) => ({ reason: 'ChangeNotSupported', message }) as const),
  ];
}

function evaluateClusterMode(
  observed: Observed,
  { sets }: ExistingCluster,
  spec: MemoryClusterSpec,
  patch: Patch,
): readonly Refusal[] {
  const message = spec.clusterMode ? whyStillStandalone(observed, sets) : null;
  if (message === null) return [];
  patch.clusterMode = false;
  return [{ reason: 'ChangeNotSupported', message }];
}

function evaluateParameters(
  observed: Observed,
  spec: MemoryClusterSpec,
  patch: Patch,
): readonly Refusal[] {
  const { parameters, errors } = decideParameters(observed, spec.parameters);
  patch.parameters = parameters;
  return errors.map((message) => ({ reason: 'ParameterInvalid', message }));
}

function bytesOf(quantity: string): number {
  return parseQuantity(quantity) ?? 0;
}

function evaluateStorage(
  observed: Observed,
  spec: MemoryClusterSpec,
  isSizeAutomatic: boolean,
  patch: Patch,
): readonly Refusal[] {
  const refusals: Refusal[] = [];
  const { storage } = spec;
  const own = [observed.certificates.peerCa?.clusterId, storage.adoptClusterId];
  // The other claims are created again with the spec's size and class.
  const claims = claimsOf(observed).filter(
    (claim) => own.includes(clusterIdOf(claim)) && !isReplaceable(claim),
  );
  const largest = largestSize(
    claims.filter(({ metadata }) => metadata.labels?.[LABELS.component] === 'data'),
  );
  if (bytesOf(storage.size) < bytesOf(largest)) {
    const message = `storage.size stays ${largest}: volumes cannot shrink to ${storage.size}`;
    if (!isSizeAutomatic) refusals.push({ reason: 'ShrinkRefused', message });
    patch.storage = { ...storage, size: largest };
  }
  return [...refusals, ...evaluateClass(claims, storage.storageClassName)];
}

/** Reports the claims that cannot get the spec's class. All other claims get it. */
function evaluateClass(
  claims: readonly KubeObject[],
  asked: string | undefined,
): readonly Refusal[] {
  const others = claims.filter((claim) => asked !== undefined && classOf(claim) !== asked);
  const pending = others.filter((claim) => !mayHoldData(claim));
  if (others.length === 0) return [];
  const names = (pending.length > 0 ? pending : others).map(
    (claim) => `${claim.metadata.name} (${classOf(claim) || 'no class'})`,
  );
  const list = truncatedList(names.toSorted());
  const why =
    pending.length > 0
      ? `a provisioner is working on the claims ${list}; delete them if they stay Pending`
      : `the bound claims ${list} keep their class; revert the change, or rebuild their members one at a time`;
  const message = `storage.storageClassName ${asked} applies only to new volumes: ${why}`;
  return [{ reason: 'StorageClassChangeRefused', message }];
}

/**
 * Handles a missing or invalid encryption key. A new cluster gets no members, and an unencrypted cluster stays
 * unencrypted. An encrypted cluster stays encrypted, but a member that restarts must wait for the Secret.
 */
function evaluateEncryption(
  observed: Observed,
  { sets }: ExistingCluster,
  spec: MemoryClusterSpec,
  patch: Patch,
): readonly Refusal[] {
  const { encryption } = observed;
  // The API server cannot refuse this change if the MemoryCluster was created again.
  if (spec.storage.encryption.secretName === '' && sets.some(isEncrypted)) {
    const message = 'the members are encrypted: set storage.encryption.secretName again';
    return [{ reason: 'ChangeNotSupported', message }];
  }
  if (encryption === null || encryption.problem === null) return [];
  if (sets.length > 0 && !sets.some(isEncrypted)) {
    patch.storage = { ...(patch.storage ?? spec.storage), encryption: { secretName: '' } };
  }
  return [{ reason: encryption.problem, message: `storage.encryption: ${encryption.message}` }];
}

/** Blocks a new cluster while the backup to restore is not available. */
function evaluateRestoreSource({ restore, live }: Observed, isNew: boolean): readonly Refusal[] {
  // Existing claims block the cluster too, and their data is newer than the backup.
  if (claimsOf({ live }).some((claim) => clusterIdOf(claim) !== '')) return [];
  if (!isNew || restore === null || restore.origin !== null) return [];
  if (restore.archive !== undefined) return [{ reason: 'NoPlace', message: restore.problem }];
  return [{ reason: 'SnapshotNotReady', message: `snapshotName: ${restore.problem}` }];
}

/** More memory counts only after the members have restarted, because a larger reservation would displace their keys. */
function evaluateCaptures(
  observed: Observed,
  spec: MemoryClusterSpec,
  { limits }: ContainerResources,
): CapturesDecision {
  const running = [...observed.members.values()].map(({ status }) =>
    status?.kind === 'data'
      ? (status.maxResidentBytes ?? 0) || status.maxmemoryBytes || Infinity
      : Infinity,
  );
  const planned = keyMemoryFor(bytesOf(limits.memory), spec);
  return decideCaptures(
    spec.changeCaptures,
    observed.settings?.captures ?? [],
    Math.min(planned, ...running),
  );
}

function evaluateResources(
  observed: Observed,
  { effective, sets }: ExistingCluster,
  spec: MemoryClusterSpec,
): Pick<DesiredState, 'resources' | 'refusals'> {
  const refusals: Refusal[] = [];
  const settle = (
    asked: ReturnType<typeof dataResources>,
    otherwise: () => ReturnType<typeof dataResources>,
  ): ContainerResources => {
    if (!('refused' in asked)) return asked;
    refusals.push({ reason: asked.refused, message: asked.message });
    const last = otherwise();
    return 'refused' in last ? (dataResources(DEFAULT_RESOURCES, {}) as ContainerResources) : last;
  };
  const { nodeTypes } = observed.operator;
  const before = effective?.resources ?? liveResources(sets, 'data');
  const data = settle(dataResources(spec, nodeTypes), () =>
    dataResources({ resources: before, nodeType: '' }, nodeTypes),
  );
  const log = settle(logResources(spec), () =>
    logResources({
      transactionLog: { ...spec.transactionLog, resources: liveResources(sets, 'log') },
    }),
  );
  const why =
    sets.length === 0
      ? ''
      : whyMemoryCannotChange(observed, sets, data, before.limits.memory ?? '', spec);
  if (why === '') return { resources: { data, log }, refusals };
  refusals.push({ reason: 'DataTooLarge', message: why });
  const kept = dataResources({ resources: before, nodeType: '' }, nodeTypes);
  return { resources: { data: 'refused' in kept ? data : kept, log }, refusals };
}

/**
 * Returns why the memory limit cannot be changed, or '' if it can. A lower limit that was accepted once stays accepted.
 * With an `allkeys-*` policy, memory is always full and a lower limit is a request to evict keys. A member loads all
 * keys before it evicts any, so this exception does not extend to a narrower address unit.
 */
function whyMemoryCannotChange(
  observed: Observed,
  sets: readonly KubeObject[],
  { limits }: ContainerResources,
  before: string,
  spec: MemoryClusterSpec,
): string {
  const stays = `limits.memory stays ${before}, not ${limits.memory}`;
  const statuses = [...observed.members.values()].flatMap(({ status }) => status ?? []);
  const capacityBytes = capacityBytesOf(spec);
  const ofCapacity = whyCapacityForbids(
    statuses,
    capacityBytes,
    bytesOf(before),
    bytesOf(limits.memory),
  );
  if (ofCapacity !== '') return `${stays}: ${ofCapacity}`;
  if (bytesOf(limits.memory) >= bytesOf(before)) return '';
  const [is, was] = [limits.memory, before].map((limit) => keyMemoryFor(bytesOf(limit), spec));
  const ofCaptures = whyCapturesDoNotFit(
    decideCaptures(spec.changeCaptures, observed.settings?.captures ?? [], was).captures,
    is,
  );
  if (ofCaptures !== '') return `${stays}: ${ofCaptures}`;
  // A new policy would wait for the restarts, so it must apply before they are accepted.
  const isCache = [spec, observed.settings ?? spec].every((one) => evictsAllKeys(one.parameters));
  if (isCache && !narrowsUnit(observed, is)) return '';
  const unmeasured = [...observed.records.keys()].filter((shard) => {
    const own = sets.filter(
      ({ metadata: { labels = {} } }) =>
        labels[LABELS.shard] === shard && labels[LABELS.component] === 'data',
    );
    return (
      anyMemberExceeds(observed, own, limits.memory) &&
      !fitsNoNode(observed, own) &&
      !statuses.some(
        (status) => status.shard === shard && status.kind === 'data' && !status.isBuildingIndexes,
      )
    );
  });
  if (unmeasured.length > 0)
    return `${stays}: the data size of shard ${truncatedList(unmeasured)} is currently unknown`;
  if (is >= was || !anyMemberExceeds(observed, sets, limits.memory)) return '';
  const why = whyTooSmall(statuses, is, capacityBytes > 0);
  return why === '' ? '' : `${stays}: ${why}`;
}

/** Returns false if no member of a formed shard has a higher limit yet, as when that limit fits no node. */
function anyMemberExceeds(
  { records }: Observed,
  sets: readonly KubeObject[],
  limit: string,
): boolean {
  const limits = sets
    .filter(({ metadata: { labels = {} } }) => records.has(labels[LABELS.shard] ?? ''))
    .flatMap((set) => liveResources([set], 'data').limits.memory ?? []);
  return limits.length === 0 || limits.some((one) => bytesOf(one) > bytesOf(limit));
}

/** Returns true if no member in `sets` can be scheduled. A lower limit may be the only way to start one. */
function fitsNoNode({ members }: Observed, sets: readonly KubeObject[]): boolean {
  return (
    sets.length > 0 &&
    sets.every(({ metadata }) => (members.get(metadata.name)?.pod?.unschedulable ?? '') !== '')
  );
}

/** An invalid name would block the whole certificate, so it is omitted and the other names are still issued. */
function evaluateNames({ tls }: MemoryClusterSpec): readonly Refusal[] {
  const { broken } = splitNames(tls.extraNames);
  if (broken.length === 0) return [];
  const message = `tls.extraNames: the certificate omits invalid IP addresses (${truncatedList(broken)}); correct or remove them`;
  return [{ reason: 'NameInvalid', message }];
}

/** Checks that the daily window (such as 03:00-04:00) and the weekly window each last at least an hour. */
function evaluateWindows(
  { effective }: ExistingCluster,
  spec: MemoryClusterSpec,
  patch: Patch,
): readonly Refusal[] {
  const refusals: Refusal[] = [];
  const check = (field: string, window: string, periodMinutes: number): void => {
    if (window === '' || windowMinutes(window, periodMinutes) >= 60) return;
    refusals.push({
      reason: 'WindowTooShort',
      message: `${field} ${window} must be at least one hour long`,
    });
  };
  check('snapshotWindow', spec.snapshotWindow, 1440);
  if (refusals.length > 0) patch.snapshotWindow = effective?.snapshotWindow ?? '';
  check('maintenanceWindow', spec.maintenanceWindow, 10_080);
  return refusals;
}

/** Backups continue on the last accepted schedule, or else in the daily window. The retention is never shortened. */
function evaluateSchedule(
  { effective }: ExistingCluster,
  spec: MemoryClusterSpec,
  patch: Patch,
): readonly Refusal[] {
  const error = scheduleError(spec);
  if (error === '') return [];
  const { snapshotSchedule = '', snapshotTimeZone = '' } = effective ?? {};
  const isUsable = scheduleError({ ...spec, snapshotSchedule, snapshotTimeZone }) === '';
  patch.snapshotSchedule = isUsable ? snapshotSchedule : '';
  patch.snapshotTimeZone = isUsable ? snapshotTimeZone : '';
  const used = patch.snapshotSchedule === '' ? 'the daily window' : `"${snapshotSchedule}"`;
  const message = effective === undefined ? error : `${error}; ${used} applies meanwhile`;
  return [{ reason: 'ScheduleInvalid', message }];
}

/** A rejected window keeps its previous value. A cluster that sets no window gets one derived from its UID. */
function decideWindow(
  { object }: Observed,
  { effective }: ExistingCluster,
  { maintenanceWindow: asked }: MemoryClusterSpec,
): string {
  if (asked !== '' && windowMinutes(asked, 10_080) >= 60) return asked;
  const before = asked === '' ? '' : (effective?.maintenanceWindow ?? '');
  return before || windowFor(object.metadata.uid ?? '');
}

/**
 * Without the field, a cluster keeps its policy, because deciding again would restart all members. Members are created
 * before the status is first written and may outlive it.
 */
function decideZoneSpread(
  { zones, nodes }: Observed,
  { effective, sets }: ExistingCluster,
  { topology }: MemoryClusterSpec,
): ZoneSpread {
  const known = topology.zoneSpread ?? effective?.zoneSpread;
  if (known !== undefined) return known;
  if (sets.length === 0)
    return defaultZoneSpread(usableZones(topology.zones, zones), nodes.values());
  // A member that was moved requires its zone even if the cluster's policy is Preferred.
  const live = new Set(sets.map(zoneSpreadOf));
  return (['Preferred', 'Required'] as const).find((one) => live.has(one)) ?? 'Disabled';
}

/** Returns the resources of the first member of a kind. */
function liveResources(
  sets: readonly KubeObject[],
  component: Member['kind'],
): MemoryClusterSpec['resources'] {
  const set = sets.find(({ metadata }) => metadata.labels?.[LABELS.component] === component);
  const resources = fieldAt(containerOf(set), 'resources');
  return { ...DEFAULT_RESOURCES.resources, ...(isRecord(resources) ? resources : {}) };
}
