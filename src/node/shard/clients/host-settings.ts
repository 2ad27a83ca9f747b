/** Applies the current parameters and memory limits to the client-serving side of a member. */
import { type ClientMemoryLimits } from '#node/session/connection/client-memory.ts';
import { commandLimitsOf, memberBudget } from '#node/shard/configure.ts';
import { evictionRules } from '#node/shard/eviction.ts';
import type { MemberLimits } from '#node/shard/options.ts';
import type { ClientTimeouts } from './client-timeouts.ts';
import type { ServingView } from './serving-view.ts';

type SettingsHost = Pick<
  ServingView,
  | 'aclLog'
  | 'budget'
  | 'clientTracking'
  | 'clientMemory'
  | 'keyspace'
  | 'limits'
  | 'node'
  | 'publisher'
  | 'relays'
  | 'replies'
  | 'settings'
  | 'slowCommands'
>;

const MIB = 1024 * 1024;
/** Copies of a published message that exist while it is sent to the other members of a shard. */
const RELAY_COPIES = 8;

export function applySettings(
  host: SettingsHost,
  clientTimeouts: ClientTimeouts,
  limits: MemberLimits,
): void {
  const { settings, keyspace } = host;
  const budget = memberBudget(limits, settings);
  host.budget = budget;
  host.replies.maxBytes = budget.replyBytes;
  keyspace.maxUndoBytes = budget.writeBytes / 2;
  keyspace.eviction.rules = evictionRules(settings);
  host.slowCommands.settingsChanged(settings);
  host.aclLog.maxEntries = settings.number('acllog-max-len');
  host.clientTracking.keys.limit = settings.number('tracking-table-max-keys') || Infinity;
  host.clientTracking.keys.limitBytes = budget.trackingBytes;
  host.clientTracking.keepWithinLimit();
  keyspace.events.flags = settings.eventClasses;
  const { hardBytes, softBytes, softSeconds } = settings.subscriberLimit;
  host.limits = {
    ...host.limits,
    pushes: { hardBytes, softBytes, softMs: softSeconds * 1000 },
    ...commandLimitsOf(budget),
    skipsLargeRequests:
      budget.requestBytes < budget.maxRequestBytes && budget.valueBytes < settings.maxStringBytes,
    maxUnreadBytes: settings.replyLimit.hardBytes || Number.POSITIVE_INFINITY,
  };
  clientTimeouts.limit = settings.replyLimit;
  clientTimeouts.timeoutMs = settings.number('timeout') * 1000;
}

/** Adapts the limits to the data that the member holds and to its free memory. Call it at each tick. */
export function updateMemoryLimits(host: SettingsHost): void {
  const { budget, clientMemory, relays, replies } = host;
  clientMemory.refresh();
  const { memory } = host.node;
  host.keyspace.limitBytes = memory.residentLimitBytes;
  host.keyspace.maxUndoBytes = Math.floor(memory.maxRecordBytes / 2);
  replies.maxBytes = memory.maxReplyBytes(budget.replyBytes);
  clientMemory.spareRequestBytes = Math.min(
    memory.spareRequestBytes,
    budget.maxRequestBytes - budget.requestBytes,
  );
  const replyBytes = Math.min(budget.replyBytes, replies.maxBytes);
  if (replyBytes !== host.limits.replyBytes) host.limits = { ...host.limits, replyBytes };
  relays.maxBytes = Math.min(
    budget.valueBytes / 2,
    Math.max(MIB, clientMemory.container.freeBytes / RELAY_COPIES),
  );
}

export function clientMemoryLimitsOf(host: SettingsHost): ClientMemoryLimits {
  return {
    clientBytes: host.budget.clientBytes,
    replyBytes: host.budget.replyBytes,
    unusedBytes: Math.max(0, host.settings.residentLimitBytes - host.keyspace.heldBytes),
    evictsKeys: !host.keyspace.eviction.isOff,
    sharedBytes: host.publisher.subscriptions.bytes + host.clientTracking.keys.bytes,
  };
}
