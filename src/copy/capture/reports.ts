/** Reads the state of a change capture from all primaries of a Holdfast cluster. */
import { setTimeout as delay } from 'node:timers/promises';
import { quote } from '#base/printable.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { ifSupported, RefusedError, TransientError } from '#clients/redis/errors.ts';
import { type Client, retrying } from '#copy/client/client.ts';
import type { CaptureStatus } from '#protocol/capture/status.ts';

const POLL_MS = 5;
const MAX_POLL_MS = 250;

/** Returns one report for each primary of the source. Together they cover all slots, and all streams have started. */
export function reportsOf(source: Client, name: string): Promise<CaptureStatus[]> {
  return retrying(source, async () => {
    const { primaries } = source.topology;
    const found = await Promise.all(
      primaries.map(({ address }) => reportAt(source, address, name)),
    );
    const reports = found.filter((one) => one !== undefined);
    const subject = `change capture ${quote(name)}`;
    if (reports.length === 0)
      throw new RefusedError(
        `${source.endpoint.label} has no ${subject}: add it to spec.changeCaptures`,
      );
    const covered = new Uint8Array(SLOT_COUNT);
    for (const [first, last] of reports.flatMap(({ slots }) => slots))
      covered.fill(1, first, last + 1);
    const streams = reports.flatMap((report) => report.streams);
    const started = new Set(
      streams.flatMap(({ state, partition }) => (state === 'starting' ? [] : partition)),
    );
    if (covered.includes(0) || started.size < reports[0].definition.partitions)
      throw new TransientError(
        `${subject} does not run on all shards: check the condition CapturesHealthy`,
      );
    return reports;
  });
}

async function reportAt(
  client: Client,
  address: string,
  name: string,
): Promise<CaptureStatus | undefined> {
  const reply = await ifSupported(client.call(address, 0, ['CAPTURE', 'STATUS']));
  const all = JSON.parse(Buffer.from(reply ?? '[]', 'latin1').toString()) as CaptureStatus[];
  return all.find(({ definition }) => definition.name === name);
}

/** Waits until the events of all earlier writes are in their streams. `onWait` runs before each further check. */
export async function untilRelayed(
  source: Client,
  name: string,
  onWait: () => unknown,
): Promise<void> {
  let reports = await reportsOf(source, name);
  const newestId = Math.max(...reports.map(({ newestOutboxId }) => newestOutboxId));
  const isWaiting = (one: CaptureStatus): boolean =>
    one.outboxEvents > 0 && one.oldestOutboxId <= newestId;
  for (let waitMs = POLL_MS; reports.some(isWaiting); waitMs = Math.min(2 * waitMs, MAX_POLL_MS)) {
    await Promise.all([onWait(), delay(waitMs)]);
    reports = await reportsOf(source, name);
  }
}
