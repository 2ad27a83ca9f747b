/**
 * Handles the commands `promote` and `demote`. A request that cannot begin in time is refused, because it would
 * otherwise run unexpectedly once it becomes possible.
 */
import { FENCE, FORCE, NO_FENCE, NO_ROOM, REQUEST_TIMEOUT_MS } from '#api/follow/status.ts';
import type { FollowStatus } from '#api/follow/status.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import type { CutoverCheck } from '#protocol/replicator/status.ts';
import type { CutoverStep } from '#protocol/replicator/status.ts';
import { blockerOf, whyNoRoom, whyNotDemotable, whyRemedyIsPending } from './blockers.ts';
import { formedShards, isUnpromoted, replicatorOf, statesOf } from './inputs.ts';
import type { FollowCommand, FollowInputs } from './inputs.ts';
import { clipped } from './report.ts';
import { isSeeding } from './seeding.ts';
import { peerTokenOf } from './split.ts';

type Request = NonNullable<FollowStatus['request']>;

const CONSULTING = 'checking that the other cluster of a switchover is not writable';
/** Longer than the replicator needs to give up on the store and on the source. */
const FORCE_WAIT_MS = 40_000;
/** Longer than local mode needs to read a saved manifest, and the operator to see a changed ParameterGroup. */
const SPEC_WAIT_MS = 5000;

export interface RequestStep {
  readonly status: FollowStatus | undefined;
  /** Set if the command has ended: the reason for its refusal, or '' if it is done. */
  readonly refusal?: string;
}

/**
 * Returns the request that must precede the next plan. A fence is set only once the stored status has the promotion,
 * so that the status always shows whether the source may be fenced. It is removed after the promotion has failed.
 */
export function cutoverStep(
  status: FollowStatus | undefined,
  commands: readonly FollowCommand[],
  isRedisSource = false,
): CutoverStep | null {
  if (!['following', 'stopped', 'demoting', 'demoted'].includes(status?.phase ?? '')) return null;
  const argument = commands.find(({ name }) => name === 'promote')?.argument;
  if (argument === undefined) return status?.fence === undefined ? null : 'unfence';
  if (argument === NO_FENCE || (argument === '' && !isRedisSource)) return 'check';
  if (status?.request?.name !== 'promote') return null;
  if (argument === FORCE) return 'check';
  if (argument === FENCE) return 'fence';
  return argument === '' ? 'fence-if-idle' : null;
}

export function isForcePending(commands: readonly FollowCommand[]): boolean {
  return commands.some(({ name, argument }) => name === 'promote' && argument === FORCE);
}

export function promote(
  inputs: FollowInputs,
  status: FollowStatus | undefined,
  { argument, token }: FollowCommand,
): RequestStep {
  const refused = (refusal: string): RequestStep => ({ status, refusal });
  if (!['', FENCE, NO_FENCE, FORCE].includes(argument))
    return refused(`the argument must be empty, ${FENCE}, ${NO_FENCE} or ${FORCE}`);
  if (status === undefined) return refused('the cluster does not follow another database');
  if (status.phase === 'promoted') return { status, refusal: '' };
  if (status.phase === 'promoting') return { status };
  if (isSeeding(status)) return refused('the initial copy is not complete');
  // The annotation of an earlier epoch looks new if the status was lost.
  if (inputs.previous?.follow?.epoch !== status.epoch)
    return refused('the request may be older than the status of the cluster; repeat it');
  const inactive = whyInactive(inputs);
  if (inactive !== '') return refused(inactive);
  if (argument === FORCE) return force(inputs, status, token);
  if (status.phase === 'demoting')
    return refused('the cluster is being demoted; force the promotion to cancel that');
  const blocker = blockerOf(inputs);
  if (blocker !== null) return refused(blocker.message);
  if (argument === FENCE && inputs.spec.follow?.redis === undefined)
    return refused('only a Redis source can be fenced; demote a Holdfast source instead');
  const skipped = replicatorOf(inputs.observed, status)?.findings.find(
    ({ code }) => code === 'IndexesSkipped',
  );
  if (skipped !== undefined && inputs.spec.follow?.redis?.skipIndexes !== true)
    return refused(clipped(`set spec.follow.redis.skipIndexes to accept that ${skipped.message}`));
  const noRoom = whyNoRoom(inputs);
  if (noRoom !== '') return refused(`${noRoom}, or force the promotion`);
  return awaitCutover(inputs, status, token, argument === FENCE);
}

/**
 * A standby's replicator first consults the switchover record. The promotion proceeds without it if the replicator
 * cannot, because a disaster may be the cause. It is then unverified until the archiver has checked the record.
 */
function force(inputs: FollowInputs, status: FollowStatus, token: string): RequestStep {
  const { spec, observed, now } = inputs;
  const request = promotionRequest(inputs, status, token);
  const check = cutoverOf(inputs, status);
  const decision = check?.request === token ? check : null;
  if (decision?.result === 'refused') return { status, refusal: decision.message };
  const waitingFor = whyAwaitSettings(inputs, status, request);
  if (waitingFor !== '') {
    const waiting = { ...request, waitingFor };
    if (hasExpired(request, now)) return { status, refusal: timedOut(waiting) };
    return { status: { ...status, request: waiting } };
  }
  // A demotion that waits for a resharding has no replicator, and has published no token.
  const mayHaveRecord =
    spec.follow?.redis === undefined && !(status.phase === 'demoting' && inputs.isResharding);
  const canConsult =
    mayHaveRecord &&
    blockerOf(inputs) === null &&
    observed.problem === '' &&
    Date.parse(now) - Date.parse(request.time) < FORCE_WAIT_MS;
  if (canConsult && decision?.result !== 'ready')
    return { status: { ...status, request: { ...request, waitingFor: CONSULTING } } };
  const peerToken = peerTokenOf(statesOf(observed, status));
  const promotion = { time: now, forced: true, ...(peerToken !== '' && { peerToken }) };
  const isVerified = decision?.result === 'ready' && decision.isUnverified !== true;
  // A cluster without an archive takes part in no switchover.
  const unverified = mayHaveRecord && !isVerified && archiveSettings(spec) !== null;
  return {
    status: { ...status, phase: 'promoting', promotion, ...(unverified && { unverified }) },
  };
}

/** Users react to the warning about memory by changing the spec, and the promotion must not overtake that change. */
function whyAwaitSettings(
  inputs: FollowInputs,
  { findings = [] }: FollowStatus,
  { time }: Request,
): string {
  const isRecent = Math.abs(Date.parse(inputs.now) - Date.parse(time)) < SPEC_WAIT_MS;
  const wasFull = findings.some(({ code }) => code === NO_ROOM);
  return isRecent && (wasFull || whyNoRoom(inputs) !== '')
    ? 'checking for changed settings, because a shard is full'
    : whyRemedyIsPending(inputs);
}

function promotionRequest({ now }: FollowInputs, status: FollowStatus, token: string): Request {
  return requestOf(status, 'promote', token) ?? { name: 'promote', token, time: now };
}

function cutoverOf({ observed }: FollowInputs, { epoch }: FollowStatus): CutoverCheck | null {
  return observed.cutover?.epoch === epoch ? observed.cutover : null;
}

function awaitCutover(
  inputs: FollowInputs,
  status: FollowStatus,
  token: string,
  isFenced: boolean,
): RequestStep {
  const { observed, now } = inputs;
  const request = promotionRequest(inputs, status, token);
  if (hasExpired(request, now)) return { status, refusal: timedOut(request) };
  const check = cutoverOf(inputs, status);
  const isNew = check === null && request !== status.request;
  // The replicator has not received this request yet.
  if (isNew || (check?.request ?? token) !== token) return { status: { ...status, request } };
  if (check?.result === 'ready') {
    // The status must keep the commands that undo the fence, because the replicator is deleted.
    if (
      (isFenced || check.isFenced === true) &&
      replicatorOf(observed, status)?.fence === undefined
    )
      return { status: { ...status, request } };
    const silent = formedShards(inputs).find(({ name }) => observed.fills?.has(name) !== true);
    if (silent !== undefined) {
      const waitingFor = `the primary of shard ${silent.name} does not respond`;
      return { status: { ...status, request: { ...request, waitingFor } } };
    }
    const promotion = { time: now, forced: false, switchoverToken: check.token };
    return { status: { ...status, phase: 'promoting', promotion } };
  }
  if (check?.result === 'refused') return { status, refusal: check.message || check.code };
  const waitingFor = clipped(check?.message ?? 'the replicator does not respond');
  return { status: { ...status, request: { ...request, waitingFor } } };
}

export function demote(
  inputs: FollowInputs,
  status: FollowStatus | undefined,
  { argument, token }: FollowCommand,
): RequestStep {
  if (argument !== '') return { status, refusal: 'the command takes no argument' };
  const running = requestOf(status, 'demote', token);
  if (status !== undefined && running !== undefined) return awaitDemotion(inputs, status, running);
  if (status?.phase === 'demoted') return { status, refusal: '' };
  // The status holds one request, and the promotion needs it.
  if (status?.phase === 'demoting' && isForcePending(inputs.commands))
    return { status, refusal: 'a forced promotion was requested' };
  const request: Request = { name: 'demote', token, time: inputs.now };
  if (status?.phase === 'demoting') return { status: { ...status, request } };
  if (isUnpromoted(status)) return { status, refusal: 'the cluster is already read-only' };
  const refusal = whyInactive(inputs) || whyNotDemotable(inputs);
  if (refusal !== '') return { status, refusal };
  return { status: { phase: 'demoting', epoch: (status?.epoch ?? 0) + 1, request } };
}

function awaitDemotion(inputs: FollowInputs, status: FollowStatus, request: Request): RequestStep {
  switch (status.phase) {
    case 'demoting': {
      if (isAbandoned(inputs, status)) return { status };
      const waitingFor = clipped(whyNotDemoted(inputs, status));
      return { status: { ...status, request: { ...request, waitingFor } } };
    }
    case 'promoting':
      return { status };
    case 'promoted':
      return {
        status,
        refusal: status.promotion === undefined ? timedOut(request) : 'the cluster was promoted',
      };
    case 'stopped':
      return { status, refusal: 'following has stopped; see status.follow.stopReason' };
    default:
      return { status, refusal: '' };
  }
}

function whyNotDemoted({ observed, isResharding }: FollowInputs, status: FollowStatus): string {
  if (isResharding) return 'resharding has not ended (see the condition Reconciling)';
  const replicator = replicatorOf(observed, status);
  if (replicator === null) return observed.problem || 'the replicator is starting';
  const finding = replicator.findings.find(({ severity }) => severity === 'error');
  const problem = replicator.stopReason ?? finding ?? replicator.error;
  return problem?.message ?? 'the switchover token is not published yet';
}

/** Returns true if no shard is known to have become read-only within the time limit of a demotion. */
export function isAbandoned({ observed, now }: FollowInputs, status: FollowStatus): boolean {
  if (status.phase !== 'demoting' || status.request === undefined) return false;
  return hasExpired(status.request, now) && statesOf(observed, status).length === 0;
}

function requestOf(
  status: FollowStatus | undefined,
  name: Request['name'],
  token: string,
): Request | undefined {
  return status?.request?.name === name && status.request.token === token
    ? status.request
    : undefined;
}

function hasExpired({ time }: Request, now: string): boolean {
  return Date.parse(now) - Date.parse(time) >= REQUEST_TIMEOUT_MS;
}

function timedOut({ waitingFor = 'the operator was not running' }: Request): string {
  return `not ready within ${REQUEST_TIMEOUT_MS / 1000} s: ${waitingFor}`;
}

function whyInactive({ spec }: FollowInputs): string {
  if (spec.paused) return 'the cluster is paused';
  return spec.suspend ? 'the cluster is suspended' : '';
}
