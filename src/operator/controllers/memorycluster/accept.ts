/**
 * Is the spec accepted, and towards what does the operator work? A refused field never stops repairs: the
 * last accepted value stays in force and everything else is carried out. Where nothing has been built yet there
 * is no such value: a new cluster waits for a spec that is accepted whole. Pure.
 */
import { andMore } from '#api/truncated-list.ts';
import type { CLUSTER_CONDITIONS, ReasonOf } from '#api/conditions/conditions.ts';
import { ENGINE_VERSIONS } from '#api/memorycluster.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { fieldAt, isRecord, listAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { splitNames } from '#operator/resources/certificate-names.ts';
import { ENCRYPTION_VOLUME } from '#operator/resources/member.ts';
import {
  dataResources,
  logResources,
  planMemory,
  smallestStorageBytes,
} from '#operator/resources/memory.ts';
import type { ContainerResources } from '#operator/resources/memory.ts';
import { LABELS } from '#api/names.ts';
import { whyTooSmall } from '#operator/topology/capacity.ts';
import type { Member } from '#operator/topology/members.ts';
import { decideClusterMode } from '#operator/topology/shard-count.ts';
import type { ShardsDecision } from '#operator/topology/shard-count.ts';
import type { PlannedShard } from '#operator/topology/shards.ts';
import { windowFor, windowMinutes } from '#operator/topology/windows.ts';
import { decideZoneSpread, usableZones } from '#operator/topology/zones.ts';
import type { ZoneSpread } from '#operator/topology/zones.ts';
import { adoptionProblem, claimsOf, clusterIdOf } from './storage/adoption.ts';
import { whyStillPlain } from './resharding/cluster-mode.ts';
import type { Observed } from './observed.ts';
import { decideParameters } from './parameters.ts';
import { setsOf } from './membership/member-list.ts';
import { decideShards } from './resharding/shard-count.ts';

export type AcceptedReason = ReasonOf<typeof CLUSTER_CONDITIONS, 'Accepted'>;

export interface Refusal {
  readonly reason: AcceptedReason;
  readonly message: string;
}

/** What the operator works towards. */
export interface Intent {
  /** The spec with refused fields as they were. */
  readonly spec: MemoryClusterSpec;
  readonly image: string;
  /** Weekly. */
  readonly maintenanceWindow: string;
  readonly zoneSpread: ZoneSpread;
  readonly resources: { readonly data: ContainerResources; readonly log: ContainerResources };
  /** Also those that are to go. */
  readonly shards: readonly PlannedShard[];
  readonly refusals: readonly Refusal[];
  /** A new cluster: nothing is made of the spec as it is. */
  readonly waits: boolean;
  /** A new cluster that takes over the claims of `storage.adoptClusterId`. */
  readonly adopts: boolean;
}

/** What is there of the cluster; its status alone proves nothing. */
interface Built {
  readonly sets: readonly KubeObject[];
  /** The last accepted values; undefined for a new cluster. */
  readonly effective: NonNullable<Observed['previous']>['effective'];
}

type Patch = { -readonly [K in keyof MemoryClusterSpec]?: MemoryClusterSpec[K] };

const DEFAULT_RESOURCES: Pick<MemoryClusterSpec, 'resources' | 'nodeType'> = {
  resources: { requests: {}, limits: {} },
  nodeType: '',
};

/** @param spec parsed, with every default */
export function accept(observed: Observed, spec: MemoryClusterSpec): Intent {
  const patch: Patch = {};
  const sets = setsOf(observed);
  const isNew = sets.length === 0 && observed.records.size === 0;
  const effective = isNew ? undefined : observed.previous?.effective;
  const built = { sets, effective };
  const decision = decideShards(observed, spec, sets);
  // Volumes that a new cluster takes over are there, and stay as they are: it need not wait for that.
  const ofVolumes = judgeStorage(observed, spec, patch);
  const refusals = [
    ...ofVolumes,
    ...judgeShape(decision, spec, patch),
    ...judgeVersion(built, spec, patch),
    ...judgeClusterMode(observed, built, spec, patch),
    ...judgeEncryption(observed, built, spec, patch),
    ...judgeOrigin(observed, isNew),
    ...judgeParameters(observed, spec, patch),
    ...judgeNames(spec),
    ...judgeWindow(spec),
  ];
  const misfit = adoptionProblem(observed, spec, isNew);
  if (misfit !== null) {
    const message = `storage.adoptClusterId ${spec.storage.adoptClusterId}: ${misfit}`;
    refusals.push({ reason: 'AdoptionRefused', message });
  }
  const { resources, refusals: tooSmall } = judgeResources(observed, built, { ...spec, ...patch });
  refusals.push(...tooSmall);
  const asked = spec.topology.zoneSpread;
  const zones = usableZones(spec.topology.zones, observed.zones);
  const zoneSpread = builtZoneSpread(built, asked) ?? decideZoneSpread(asked, zones);
  if (asked !== undefined && asked !== zoneSpread) {
    refusals.push({
      reason: 'ChangeNotSupported',
      message: `topology.zoneSpread stays ${zoneSpread}: it cannot be changed yet`,
    });
  }
  return {
    spec: { ...spec, ...patch },
    image: spec.image || effective?.image || liveImage(sets) || observed.operator.image,
    maintenanceWindow: decideWindow(observed, built, spec),
    zoneSpread,
    resources,
    shards: decision.shards,
    refusals,
    waits: isNew && refusals.length > ofVolumes.length,
    adopts: isNew && spec.storage.adoptClusterId !== '' && misfit === null,
  };
}

/** The shards that there are decide what else can be had, also while some of them are on their way out. */
function judgeShape(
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

function judgeVersion(
  { effective }: Built,
  spec: MemoryClusterSpec,
  patch: Patch,
): readonly Refusal[] {
  const before = effective?.engineVersion;
  const order: readonly string[] = ENGINE_VERSIONS;
  if (before === undefined || order.indexOf(spec.engineVersion) >= order.indexOf(before)) return [];
  patch.engineVersion = before as MemoryClusterSpec['engineVersion'];
  const message = `engineVersion stays ${before}: it can be raised, not lowered to ${spec.engineVersion}`;
  return [{ reason: 'DowngradeRefused', message }];
}

function judgeClusterMode(
  observed: Observed,
  { sets }: Built,
  spec: MemoryClusterSpec,
  patch: Patch,
): readonly Refusal[] {
  const message = spec.clusterMode ? whyStillPlain(observed, sets) : null;
  if (message === null) return [];
  patch.clusterMode = false;
  return [{ reason: 'ChangeNotSupported', message }];
}

function judgeParameters(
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

function judgeStorage(
  observed: Observed,
  spec: MemoryClusterSpec,
  patch: Patch,
): readonly Refusal[] {
  const refusals: Refusal[] = [];
  let storage = spec.storage;
  const own = [observed.certificates.peerCa?.clusterId, storage.adoptClusterId];
  const claims = claimsOf(observed).filter(
    (claim) =>
      claim.metadata.labels?.[LABELS.component] === 'data' && own.includes(clusterIdOf(claim)),
  );
  // What a claim asks for: its volume may be larger, and nobody wished for that.
  const [largest = ''] = claims
    .map((claim) => stringAt(claim, 'spec', 'resources', 'requests', 'storage'))
    .toSorted((one, other) => bytesOf(other) - bytesOf(one));
  if (bytesOf(storage.size) < bytesOf(largest)) {
    const message = `storage.size stays ${largest}: volumes cannot shrink to ${storage.size}`;
    refusals.push({ reason: 'ShrinkRefused', message });
    storage = { ...storage, size: largest };
  }
  const [claim] = claims;
  const className = claim === undefined ? '' : stringAt(claim, 'spec', 'storageClassName');
  const asked = storage.storageClassName;
  if (asked !== undefined && className !== '' && asked !== className) {
    const message = `storage.storageClassName stays ${className}: it cannot be changed yet`;
    refusals.push({ reason: 'StorageClassChangeRefused', message });
    storage = { ...storage, storageClassName: className };
  }
  if (storage !== spec.storage) patch.storage = storage;
  return refusals;
}

/**
 * Without its key a new cluster gets no members, and one that runs unencrypted goes on so; one that is encrypted
 * stays so, but a member that restarts has to wait for the Secret.
 */
function judgeEncryption(
  observed: Observed,
  { sets }: Built,
  spec: MemoryClusterSpec,
  patch: Patch,
): readonly Refusal[] {
  const { encryption } = observed;
  if (encryption === null || encryption.problem === null) return [];
  if (sets.length > 0 && !sets.some(isEncrypted)) {
    patch.storage = { ...(patch.storage ?? spec.storage), encryption: { secretName: '' } };
  }
  return [{ reason: encryption.problem, message: `storage.encryption: ${encryption.message}` }];
}

/** Nothing is built for a cluster whose backup is not there. */
function judgeOrigin({ restore }: Observed, isNew: boolean): readonly Refusal[] {
  if (!isNew || restore === null || restore.origin !== null) return [];
  return [{ reason: 'SnapshotNotReady', message: `snapshotName: ${restore.problem}` }];
}

function isEncrypted(set: KubeObject): boolean {
  const volumes = listAt(set, 'spec', 'template', 'spec', 'volumes');
  return volumes.some((volume) => stringAt(volume, 'name') === ENCRYPTION_VOLUME);
}

function judgeResources(
  observed: Observed,
  { effective, sets }: Built,
  spec: MemoryClusterSpec,
): Pick<Intent, 'resources' | 'refusals'> {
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
  const why = sets.length === 0 ? '' : whyNotLess(observed, data, before.limits.memory ?? '', spec);
  if (why === '') return { resources: { data, log }, refusals };
  refusals.push({ reason: 'DataTooLarge', message: why });
  const kept = dataResources({ resources: before, nodeType: '' }, nodeTypes);
  return { resources: { data: 'refused' in kept ? data : kept, log }, refusals };
}

/**
 * Why members that have so much memory cannot have less; '' when they can. Once that was accepted it goes on. Where
 * keys are evicted whatever they are, memory is always full, and fewer of them is what was asked for.
 */
function whyNotLess(
  observed: Observed,
  { limits }: ContainerResources,
  before: string,
  spec: MemoryClusterSpec,
): string {
  if (bytesOf(limits.memory) >= bytesOf(before)) return '';
  const policy = spec.parameters['maxmemory-policy'] ?? '';
  if (policy.startsWith('allkeys-')) return '';
  const stays = `limits.memory stays ${before}, not ${limits.memory}`;
  const statuses = [...observed.members.values()].flatMap(({ status }) => status ?? []);
  const silent = [...observed.records.keys()].filter(
    (shard) => !statuses.some((status) => status.shard === shard && status.kind === 'data'),
  );
  if (silent.length > 0) return `${stays}: how much shard ${andMore(silent)} has is not known now`;
  const [is, was] = [limits.memory, before].map(
    (limit) => planMemory(bytesOf(limit), smallestStorageBytes(spec)).maxmemoryBytes,
  );
  if (is >= was) return '';
  const why = whyTooSmall(statuses, is);
  return why === '' ? '' : `${stays}: ${why}`;
}

/** A certificate that cannot be made would stop everything; the other names get theirs. */
function judgeNames({ tls }: MemoryClusterSpec): readonly Refusal[] {
  const { broken } = splitNames(tls.extraNames);
  if (broken.length === 0) return [];
  const message = `tls.extraNames: ${andMore(broken)} is no address and is left out`;
  return [{ reason: 'NameInvalid', message }];
}

/** A daily window such as 03:00-04:00, and a weekly one with days, last at least an hour. */
function judgeWindow(spec: MemoryClusterSpec): readonly Refusal[] {
  const refusals: Refusal[] = [];
  const judge = (field: string, window: string, periodMinutes: number): void => {
    if (window === '' || windowMinutes(window, periodMinutes) >= 60) return;
    refusals.push({
      reason: 'WindowTooShort',
      message: `${field} ${window} is shorter than an hour`,
    });
  };
  judge('snapshotWindow', spec.snapshotWindow, 1440);
  judge('maintenanceWindow', spec.maintenanceWindow, 10_080);
  return refusals;
}

/** A refused window stays as it was; who names none has one of his own. */
function decideWindow(
  { object }: Observed,
  { effective }: Built,
  { maintenanceWindow: asked }: MemoryClusterSpec,
): string {
  if (asked !== '' && windowMinutes(asked, 10_080) >= 60) return asked;
  const before = asked === '' ? '' : (effective?.maintenanceWindow ?? '');
  return before || windowFor(object.metadata.uid ?? '');
}

/**
 * undefined where no member was made yet. Members are made before the status is first written, and may outlive it: to
 * decide anew would restart them all, and bind some to zones where their volumes are not.
 */
function builtZoneSpread(
  { effective, sets }: Built,
  asked: ZoneSpread | undefined,
): ZoneSpread | undefined {
  if (effective?.zoneSpread !== undefined || sets.length === 0) return effective?.zoneSpread;
  return sets.map(liveZoneSpread).find((spread) => spread !== undefined) ?? asked ?? 'Disabled';
}

/** What the StatefulSet of a member was made with; undefined for one that has no zone, where that does not show. */
function liveZoneSpread(set: KubeObject): ZoneSpread | undefined {
  const node = fieldAt(set, 'spec', 'template', 'spec', 'affinity', 'nodeAffinity');
  if (node === undefined) return undefined;
  const isPinned = fieldAt(node, 'requiredDuringSchedulingIgnoredDuringExecution') !== undefined;
  return isPinned ? 'Required' : 'Preferred';
}

/** What the members run, when the status that pinned it was lost. */
function liveImage(sets: readonly KubeObject[]): string {
  return sets.map((set) => stringAt(containerOf(set), 'image')).find((image) => image !== '') ?? '';
}

/** What the first member of a kind was given. */
function liveResources(
  sets: readonly KubeObject[],
  component: Member['kind'],
): MemoryClusterSpec['resources'] {
  const set = sets.find(({ metadata }) => metadata.labels?.[LABELS.component] === component);
  const resources = fieldAt(containerOf(set), 'resources');
  return { ...DEFAULT_RESOURCES.resources, ...(isRecord(resources) ? resources : {}) };
}

function containerOf(set: KubeObject | undefined): unknown {
  return listAt(set, 'spec', 'template', 'spec', 'containers')[0];
}
