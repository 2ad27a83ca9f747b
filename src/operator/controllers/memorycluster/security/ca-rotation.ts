/**
 * Plans the rotation of a cluster's CAs, which starts a year before a CA expires or on the command
 * `holdfast.dev/rotate-ca: "<peer, client or nothing for both>@<token>"`. Pure.
 *
 * A rotation passes through the phases `trusting`, `switching` and `dropping` (pki/rotation.ts). Each phase reissues
 * the certificates and ends only after every member has loaded its own, so any two parties trust each other at all
 * times. The state is stored in the CA's Secret (authorities.ts).
 */
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { caConfigMapName } from '#api/names.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { Action, RotationStep } from '#operator/controllers/memorycluster/actions.ts';
import { hasServed } from '#operator/controllers/memorycluster/backups/restore.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { newCommands, refusalText } from '#control/shards/commands.ts';
import type { EndedCommand, GivenCommand } from '#control/shards/commands.ts';
import type { CaName, ObservedCa } from '#operator/controllers/memorycluster/observed.ts';
import type { EventInput } from '#control/status/event.ts';
import { isPublished, membersBehind } from './loaded-certificates.ts';

const DAY_MS = 86_400_000;
const ROTATE_BEFORE_MS = 365 * DAY_MS;
/** How long an automatic rotation publishes the next client CA before it signs. */
const AUTOMATIC_OVERLAP_MS = 180 * DAY_MS;
/** This close to the expiry of a CA, an unreachable member or a backup job no longer delays the other members. */
const URGENT_MS = DAY_MS;
/** The heartbeat thread reads the certificate files on its own timer, up to five seconds after the main thread. */
export const SETTLE_MS = 6000;
/** Allows for the difference between the clocks of the operator and the API server. */
const CLOCK_SKEW_MS = 60_000;

export type Rotation = NonNullable<
  NonNullable<MemoryClusterStatus['certificates']>['rotations']
>[number];

export interface RotationPlan {
  readonly actions: readonly Action[];
  /** The rotations in progress. */
  readonly rotations: readonly Rotation[];
  readonly ended: readonly EndedCommand[];
}

/** @param now RFC 3339 */
export function planRotation(view: ClusterView, now: string): RotationPlan {
  const { authorities, signer } = view.observed.certificates;
  const inUse: readonly CaName[] = signer.usesOwnCa ? ['peer', 'client'] : ['peer'];
  const command = view.context.spec.paused
    ? undefined
    : newCommands(view.observed).find(({ name }) => name === 'rotate-ca');
  const refusal = command === undefined ? null : whyRefused(view, command, inUse);
  const actions: Action[] = [];
  const rotations: Rotation[] = [];
  let isDone = true;
  for (const name of inUse) {
    const ca = authorities[name];
    const isRequested = refusal === null && [name, ''].includes(command?.argument ?? 'none');
    const token = isRequested ? (command?.token ?? '') : '';
    if (isRequested && (ca?.token !== token || ca.phase !== 'stable')) isDone = false;
    if (ca === null) continue;
    const { step, waitingFor = '' } = nextStep(view, name, ca, token, Date.parse(now));
    if (step !== undefined) actions.push({ type: 'rotate-ca', ca: name, step, token, time: now });
    if (ca.phase !== 'stable') rotations.push({ ca: name, phase: ca.phase, waitingFor });
  }
  if (command === undefined || !isDone) return { actions, rotations, ended: [] };
  const result = refusal === null ? 'Done' : refusalText(refusal);
  return { actions, rotations, ended: [{ name: command.name, token: command.token, result }] };
}

function whyRefused(
  { observed }: ClusterView,
  { argument }: GivenCommand,
  inUse: readonly string[],
): string | null {
  if (!['', 'peer', 'client'].includes(argument)) {
    return 'the argument must be peer, client, or empty for both';
  }
  if (!hasServed(observed.previous)) return 'the cluster is not formed yet';
  if (argument === '' || inUse.includes(argument)) return null;
  return "the cluster's client CA is not in use: TLS is disabled, or tls.secretName or tls.issuerRef is set";
}

interface Decision {
  readonly step?: RotationStep['step'];
  readonly waitingFor?: string;
}

const STEP_AFTER = { trusting: 'adopt', switching: 'drop', dropping: 'end' } as const;

/** @param token that of the command that requests a rotation of this CA, or '' */
function nextStep(
  view: ClusterView,
  name: CaName,
  ca: ObservedCa,
  token: string,
  nowMs: number,
): Decision {
  const leftMs = Date.parse(ca.oldestNotAfter) - nowMs;
  const isOver = ca.phase === 'stable' || ca.phase === 'dropping';
  if ((token !== '' && token !== ca.token) || (isOver && leftMs < ROTATE_BEFORE_MS)) {
    return { step: 'begin' };
  }
  if (ca.phase === 'stable') return {};
  const step = STEP_AFTER[ca.phase];
  // No party accepts an expired CA, so waiting protects no connection.
  if (leftMs <= 0) return { step };
  const waitingFor = blockerOf(view, name, ca, leftMs < URGENT_MS);
  if (waitingFor !== null) return { waitingFor };
  const settling = 'all threads of the members to load the certificates';
  const loadedMs = Date.parse(ca.loadedAt);
  if (Number.isNaN(loadedMs)) return { step: 'confirm', waitingFor: settling };
  if (nowMs < loadedMs + SETTLE_MS) return { waitingFor: settling };
  const untilMs = loadedMs + (name === 'client' ? overlapMs(view, ca, loadedMs) : 0);
  if (nowMs >= untilMs) return { step };
  const who =
    ca.phase === 'trusting' ? 'clients to trust the new CA' : 'clients to renew their certificates';
  return { waitingFor: `${who}, until ${new Date(untilMs).toISOString()}` };
}

function blockerOf(
  view: ClusterView,
  name: CaName,
  ca: ObservedCa,
  isUrgent: boolean,
): string | null {
  const { serving, peers } = view.observed.certificates;
  const leaves = name === 'client' ? [serving] : view.members.map((one) => peers.get(one.name));
  if (leaves.some((leaf) => leaf?.renew !== null)) return 'the certificates to be issued';
  const behind = membersBehind(view, name);
  const namesOf = (members: typeof behind): string => truncatedList(members.map((one) => one.name));
  const silent = behind.filter(({ status }) => status === null);
  if (silent.length > 0 && !isUrgent) return `a response from ${namesOf(silent)}`;
  const late = behind.filter(({ status }) => status !== null);
  if (late.length > 0) return `${namesOf(late)} to load the certificates`;
  if (name === 'client') {
    return isPublished(view)
      ? null
      : `ConfigMap ${caConfigMapName(view.context.name)} to be updated`;
  }
  return isUrgent || ca.phase === 'dropping' ? null : olderBackupJob(view, ca);
}

/** A backup job keeps the certificate and the CAs that it started with, so it survives only one change of phase. */
function olderBackupJob({ observed }: ClusterView, { since }: ObservedCa): string | null {
  // The job that removes a temporary backup calls no member.
  const isCleanup = observed.restore?.archive !== undefined && hasServed(observed.previous);
  if (observed.restore?.hasBackupJob === true && !isCleanup) return 'the restore to finish';
  const older = observed.snapshots.find(
    ({ phase, copyOf, createdAt }) =>
      phase === 'creating' &&
      copyOf === '' &&
      Date.parse(createdAt) < Date.parse(since) + CLOCK_SKEW_MS,
  );
  return older === undefined ? null : `Snapshot ${older.name} to finish`;
}

/**
 * Returns how long clients get to adapt: to trust the new CA, and then, if they present certificates, to replace those.
 * The overlap takes at most half of the time that the old CA has left.
 */
function overlapMs({ context }: ClusterView, ca: ObservedCa, loadedMs: number): number {
  const { clientAuth = 'None', caOverlapSeconds } = context.spec.tls;
  if (ca.phase === 'dropping' || (ca.phase === 'switching' && clientAuth === 'None')) return 0;
  const wantedMs = Math.max(caOverlapSeconds * 1000, ca.token === '' ? AUTOMATIC_OVERLAP_MS : 0);
  return Math.min(wantedMs, (Date.parse(ca.oldestNotAfter) - loadedMs) / 2);
}

const PHASE_EVENTS = {
  trusting: ['CARotationStarted', 'a new CA is published beside the old one'],
  switching: ['CASwitched', 'the new CA signs the certificates'],
  dropping: ['CARemoved', 'the old CA is being removed'],
  stable: ['CARotated', 'the rotation is complete, and no member trusts the old CA'],
} as const;

/** Returns an Event for each CA whose phase has changed. */
export function rotationEvents(
  before: MemoryClusterStatus | undefined,
  after: MemoryClusterStatus,
): readonly EventInput[] {
  return (['peer', 'client'] as const).flatMap((name): EventInput[] => {
    const [was, is] = [before, after].map(
      (status) => status?.certificates?.rotations?.find(({ ca }) => ca === name)?.phase,
    );
    const isInUse = after.certificates?.[`${name}CaNotAfter`] !== undefined;
    if (was === is || !isInUse) return [];
    const [reason, text] = PHASE_EVENTS[is ?? 'stable'];
    return [{ type: 'Normal', reason, action: 'RotateCA', note: `${name} CA: ${text}` }];
  });
}
