/** Checks that clients have stopped writing to the source, and that the target has committed all their writes. */
import { setTimeout as delay } from 'node:timers/promises';
import { ReplyError } from '#clients/redis/errors.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import type { CutoverResult, Problem } from '#protocol/replicator/status.ts';
import { StopFollowing } from '#replicator/target/stop.ts';
import type { Target } from '#replicator/target/target.ts';
import type { DefinitionSync } from '#replicator/redis/definitions/sync.ts';
import type { Slots } from '#replicator/redis/discovery.ts';
import { type Fence, FenceRefusal } from './fence.ts';
import { pauseStateOf } from './pause.ts';
import type { ReceiverGroup } from '#replicator/redis/receiver-group.ts';

/** The limit on each wait for a sample of the source or for a commit of the target. */
const WAIT_MS = 1200;
const POLL_MS = 5;
const IDLE_POLL_MS = 100;
/** Writes fail while the target catches up, so a larger lag delays the fence. */
const MAX_LAG_TO_FENCE_MS = 15_000;

const waiting = (code: string, message: string): CutoverResult => ({
  result: 'waiting',
  code,
  message,
});
export const NOT_CONNECTED = waiting(
  'SourceUnreachable',
  'the replicator is not connected to every primary of the source',
);
const CATCHING_UP = waiting(
  'CatchingUp',
  'the target has not committed all writes of the source yet',
);

function stillWriting(requiredIdleMs: number): CutoverResult {
  return waiting(
    'SourceWriting',
    `clients may still write to the source: judging by its recent writes, it must be idle for ${Math.ceil(requiredIdleMs / 1000)} s; stop the clients and wait, or promote with --fence`,
  );
}

export interface Cutover {
  readonly config: RedisSourceConfig;
  readonly group: ReceiverGroup;
  readonly target: Target;
  readonly definitions: DefinitionSync;
  /** null if the clients must have stopped by themselves. */
  readonly fence: Fence | null;
}

export async function checkCutover(cutover: Cutover): Promise<CutoverResult> {
  const { group, target, fence } = cutover;
  const receivers = group.streams.map(({ receiver }) => receiver);
  const trackers = receivers.map(({ tracker }) => tracker);
  const isConnected = (): boolean =>
    receivers.every(({ address, tracker }, i) => address !== '' && tracker === trackers[i]);
  if (!isConnected()) return NOT_CONNECTED;
  const notFenced = fence && (await setFence(cutover, fence));
  if (notFenced !== null) return notFenced;

  const untilSampled = (afterMs: number): Promise<boolean> =>
    until(() => trackers.every(({ sampledAtMs }) => sampledAtMs > afterMs));
  if (!(await untilSampled(Date.now())) || !isConnected()) return NOT_CONNECTED;
  const idleMs = Math.max(...receivers.map(({ history }) => history.requiredIdleMs(Date.now())));
  if (fence === null && trackers.some((tracker) => tracker.idleMs < idleMs)) {
    // The caller repeats the check at once.
    await delay(IDLE_POLL_MS);
    return stillWriting(idleMs);
  }
  // Later offsets add only pings, messages and expiry, unless the final samples show a change.
  const finals = trackers.map(({ offset, changedAtMs }) => ({ offset, changedAtMs }));
  for (const [i, receiver] of receivers.entries()) receiver.expose(finals[i].offset);
  const isCommitted = (): boolean =>
    receivers.every(({ name }, i) => target.positions()[name].offset >= finals[i].offset);
  if (!(await until(isCommitted))) return catchingUp(target);

  const result = await checkSource(cutover);
  if (result.result !== 'ready') return result;
  const problem = await cutover.definitions.sync();
  if (problem !== null) return unready(problem);
  if (!(await untilSampled(Date.now())) || !isConnected()) return NOT_CONNECTED;
  if (trackers.every(({ changedAtMs }, i) => changedAtMs === finals[i].changedAtMs)) return result;
  return fence === null ? stillWriting(idleMs) : CATCHING_UP;
}

async function until(condition: () => boolean): Promise<boolean> {
  const deadline = AbortSignal.timeout(WAIT_MS);
  while (!condition() && !deadline.aborted) await delay(POLL_MS);
  return condition();
}

/** A conflict needs a write to the source, which a fence would prevent. */
function unready({ code, message }: Problem): CutoverResult {
  return { result: code === 'LibraryConflict' ? 'refused' : 'waiting', code, message };
}

function catchingUp({ error }: Target): CutoverResult {
  return error === null ? CATCHING_UP : waiting(error.code, error.message);
}

/** Returns null once the source is fenced. */
async function setFence(
  { group, target, definitions }: Cutover,
  fence: Fence,
): Promise<CutoverResult | null> {
  const receivers = group.streams.map(({ receiver }) => receiver);
  const positions = target.positions();
  const lagMs = Date.now() - Math.min(...receivers.map(({ name }) => positions[name].timeMs));
  if (!fence.isSet) {
    if (lagMs > MAX_LAG_TO_FENCE_MS || target.error !== null) return catchingUp(target);
    if (definitions.problem !== null) return unready(definitions.problem);
  }
  try {
    await fence.set(
      receivers.map(({ address }) => address),
      group.contact,
    );
    return null;
  } catch (error) {
    if (error instanceof FenceRefusal)
      return { result: 'refused', code: error.code, message: error.message };
    if (!(error instanceof ReplyError)) throw error;
    return {
      result: 'refused',
      code: 'FenceForbidden',
      message: `the source forbids the fence: grant +config|get +config|set, or stop the clients and promote with --no-fence (${error.message})`,
    };
  }
}

/** Checks that the receivers follow the current primaries, and that no primary holds writes that could succeed. */
async function checkSource({ config, group, fence }: Cutover): Promise<CutoverResult> {
  try {
    if (!(await group.refresh())) return NOT_CONNECTED;
    const checks = (fence === null ? group.streams : []).map(({ receiver, slots }) =>
      checkPause(config, receiver.address, slots),
    );
    const ready: CutoverResult = { result: 'ready', token: '', ...(fence && { isFenced: true }) };
    return (await Promise.all(checks)).find(Boolean) ?? ready;
  } catch (error) {
    if (!(error instanceof StopFollowing)) return NOT_CONNECTED;
    return { result: 'refused', code: error.reason.code, message: error.message };
  }
}

async function checkPause(
  config: RedisSourceConfig,
  address: string,
  slots: Slots,
): Promise<CutoverResult | null> {
  const state = await pauseStateOf(config, address, slots);
  if (state === 'running') return null;
  return waiting(
    'SourcePaused',
    state === 'paused'
      ? `${address} is paused, and the writes that it holds would be lost; end the pause, or promote with --fence`
      : `${address} has blocked clients, which may be paused writes; disconnect them, grant +pfcount on all keys, or promote with --fence`,
  );
}
