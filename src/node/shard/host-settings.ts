/** What a member does for its clients goes by parameters: they are taken over when they have changed. */
import type { ClientMemoryLimits } from '#node/session/client-memory.ts';
import type { ClientWatch } from './client-watch.ts';
import { commandLimitsOf, memberBudget } from './configure.ts';
import { evictionRules } from './eviction.ts';
import type { MemberLimits } from './options.ts';
import type { ServingHost } from './serving.ts';

export function followSettings(
  host: ServingHost,
  clientWatch: ClientWatch,
  limits: MemberLimits,
): void {
  const { settings, keyspace } = host;
  const budget = memberBudget(limits, settings);
  host.budget = budget;
  host.replies.mostBytes = budget.replyBytes;
  host.maxmemoryBytes = settings.number('maxmemory');
  keyspace.eviction.rules = evictionRules(settings);
  host.slowCommands.settingsChanged(settings);
  host.aclLog.mostEntries = settings.number('acllog-max-len');
  host.caches.keys.limit = settings.number('tracking-table-max-keys') || Infinity;
  host.caches.keys.limitBytes = budget.trackingBytes;
  host.caches.keepWithinLimit();
  keyspace.events.flags = settings.eventClasses;
  const { hardBytes, softBytes, softSeconds } = settings.subscriberLimit;
  host.limits = {
    ...host.limits,
    pushes: { hardBytes, softBytes, softMs: softSeconds * 1000 },
    ...commandLimitsOf(budget),
    mostUnreadBytes: settings.replyLimit.hardBytes || Number.POSITIVE_INFINITY,
  };
  clientWatch.limit = settings.replyLimit;
  clientWatch.timeoutMs = settings.number('timeout') * 1000;
}

export function clientMemoryLimitsOf(host: ServingHost): ClientMemoryLimits {
  return {
    clientBytes: host.budget.clientBytes,
    replyBytes: host.budget.replyBytes,
    unusedBytes: Math.max(0, host.maxmemoryBytes - host.keyspace.heldBytes),
    sharedBytes: host.publisher.subscriptions.bytes + host.caches.keys.bytes,
  };
}
