/** Checks that clients have stopped writing to the source, and that the target has committed all their writes. */
import { setTimeout as delay } from 'node:timers/promises';
import { StopFollowing } from '#replicator/target/stop.ts';
import type { CutoverResult } from '#replicator/protocol/status.ts';
import type { ReceiverGroup } from './receiver-group.ts';

/** No client may have changed data for this long. */
const MIN_IDLE_MS = 500;
const TIMEOUT_MS = 1200;
const POLL_MS = 5;

const waiting = (code: string, message: string): CutoverResult => ({
  result: 'waiting',
  code,
  message,
});
export const NOT_CONNECTED = waiting(
  'SourceUnreachable',
  'the replicator is not connected to every primary of the source',
);
const STILL_WRITING = waiting(
  'SourceWriting',
  'clients still write to the source; stop them, or run CLIENT PAUSE with WRITE on each primary',
);
const CATCHING_UP = waiting(
  'CatchingUp',
  'the target has not committed all writes of the source yet',
);

/** `committedOffset` returns the lowest offset of a stream over all target shards. */
export async function checkCutover(
  group: ReceiverGroup,
  committedOffset: (stream: string) => number,
): Promise<CutoverResult> {
  const deadline = AbortSignal.timeout(TIMEOUT_MS);
  const until = async (condition: () => boolean): Promise<boolean> => {
    while (!condition() && !deadline.aborted) await delay(POLL_MS);
    return condition();
  };
  const receivers = group.streams.map(({ receiver }) => receiver);
  const trackers = receivers.map(({ tracker }) => tracker);
  const isConnected = (): boolean =>
    receivers.every(({ address, tracker }, i) => address !== '' && tracker === trackers[i]);

  const isIdle = await until(() => trackers.every(({ idleMs }) => idleMs >= MIN_IDLE_MS));
  if (!isConnected()) return NOT_CONNECTED;
  if (!isIdle) return STILL_WRITING;
  // Later offsets add only pings, messages and expiry, unless the final samples show a change.
  const finals = trackers.map(({ offset, changedAtMs }) => ({ offset, changedAtMs }));
  for (const [i, receiver] of receivers.entries()) receiver.expose(finals[i].offset);
  if (
    !(await until(() =>
      receivers.every(({ name }, i) => committedOffset(name) >= finals[i].offset),
    ))
  )
    return CATCHING_UP;

  const committedAtMs = Date.now();
  let topology = null as CutoverResult | null;
  void checkTopology(group).then((result) => (topology = result));
  const isFresh = await until(
    () => topology !== null && trackers.every(({ sampledAtMs }) => sampledAtMs > committedAtMs),
  );
  if (!isFresh || topology === null || !isConnected()) return NOT_CONNECTED;
  return trackers.every(({ changedAtMs }, i) => changedAtMs === finals[i].changedAtMs)
    ? topology
    : STILL_WRITING;
}

async function checkTopology(group: ReceiverGroup): Promise<CutoverResult> {
  try {
    return (await group.refresh()) ? { result: 'ready', token: '' } : NOT_CONNECTED;
  } catch (error) {
    if (!(error instanceof StopFollowing)) return NOT_CONNECTED;
    return { result: 'refused', code: error.reason.code, message: error.message };
  }
}
