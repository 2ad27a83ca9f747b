/** Declares change captures on simulated shards, and parses their events. */
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import type { Settings } from '#storage/feed/payload.ts';
import type { Reply } from '../clients/client.ts';
import { OPEN_ACCESS, type SimShard } from '../parts/shard.ts';

export type Event = Readonly<Record<string, string>>;

const RETRY_MS = 50;

export function captureOf(fields: Partial<CaptureDefinition> = {}): CaptureDefinition {
  return {
    name: 'c',
    prefixes: [],
    ops: [],
    values: 'Both',
    groups: [],
    partitions: 1,
    maxBytes: 4 << 20,
    maxValueBytes: 1024,
    whenFull: 'Gap',
    ...fields,
  };
}

/** Proposes the settings until the shard has applied them, as the operator does. */
export function declare(shard: SimShard, changes: Partial<Settings> & { revision: number }): void {
  const member = shard.primary?.member;
  if ((member?.settings?.revision ?? 0) >= changes.revision) return;
  if (shard.primary)
    void shard.ask(shard.primary, (one) => one.propose({ ...OPEN_ACCESS, ...changes }));
  shard.world.after(RETRY_MS, () => declare(shard, changes));
}

/** Parses the reply of XRANGE. Each event has the additional field `id`. */
export function eventsOf(reply: Reply | undefined): Event[] {
  if (!Array.isArray(reply)) throw new Error(`not a list of entries: ${JSON.stringify(reply)}`);
  return (reply as [string, string[]][]).map(([id, words]) => {
    const fields = words.flatMap((word, at) => (at % 2 === 0 ? [[word, words[at + 1]]] : []));
    return { id, ...Object.fromEntries(fields) } as Event;
  });
}
