/**
 * Publishes keyspace notifications (`notify-keyspace-events`). As in Redis Cluster, only the subscribers on this
 * shard's members receive them. Replicas create none, so the primary relays them. A notification waits for the commit of its change, as a reply does (rule W10 in
 * docs/internals/write-path.md).
 */
import { fromLatin1 } from '#base/bytes.ts';
import { DATABASE_COUNT, clientNameStart, physicalDbOfKey } from '#storage/keyspace/databases.ts';
import type { KeyEvent } from '#storage/keyspace/key-events.ts';
import { WAITS_FOR_LEASE } from '#node/session/connection/pending-replies.ts';
import type { ShardState } from '#node/session/host.ts';
import type { Publisher } from './publisher.ts';

interface NotificationsHost extends Pick<ShardState, 'keyspace' | 'waitsForCommit'> {
  /** In standalone mode, replicas have no subscribers. */
  readonly clusterMode: boolean;
  readonly publisher: Publisher;
  readonly runner: { readonly scripts: { readonly running: boolean } };
}

/** Channel name prefixes, indexed by database. */
const BY_KEY = channels('keyspace');
const BY_EVENT = channels('keyevent');

export function publishKeyEvents(host: NotificationsHost): void {
  const { clusterMode, keyspace, publisher, runner } = host;
  const { events } = keyspace;
  const { subscriptions } = publisher;
  const publish = (channel: Uint8Array, payload: Uint8Array, awaited?: number): void => {
    if (clusterMode && keyspace.recording) publisher.relayEvent(channel, payload, awaited);
    publisher.deliver(channel, payload, false, awaited);
  };
  events.listener = (event: KeyEvent, bytes: Uint8Array, start: number, end: number) => {
    if (!clusterMode && subscriptions.count('channel') + subscriptions.count('pattern') === 0)
      return;
    // Wait for everything that the command has read and changed so far, which includes the event's cause. A script's
    // events wait for the end of its unit, because the script may still be rolled back.
    const reason = host.waitsForCommit ? keyspace.awaitedBatch : WAITS_FOR_LEASE;
    const awaited = runner.scripts.running ? undefined : reason;
    const key = bytes.slice(clientNameStart(bytes, start, end), end);
    const name = fromLatin1(event);
    const database = keyspace.databaseMap.logicalDbOf(physicalDbOfKey(bytes, start, end));
    if (events.byKey) publish(joined(BY_KEY[database], key), name, awaited);
    if (events.byEvent) publish(joined(BY_EVENT[database], name), key, awaited);
  };
}

function channels(of: string): Uint8Array[] {
  return Array.from({ length: DATABASE_COUNT }, (_, database) =>
    fromLatin1(`__${of}@${database}__:`),
  );
}

function joined(one: Uint8Array, other: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(one.length + other.length);
  bytes.set(one);
  bytes.set(other, one.length);
  return bytes;
}
