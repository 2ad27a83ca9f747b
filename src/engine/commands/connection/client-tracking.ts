/**
 * Implements CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO, which control invalidation messages for client-side
 * caches.
 */
import { connectionCommand, optionalToken } from '#engine/commands/define.ts';
import type { CommandContext, CommandFlag } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { TrackedReads, TrackingMode, TrackingState } from './tracking-mode.ts';

const FLAGS: readonly CommandFlag[] = ['noscript', 'loading', 'stale'];

/** The prefix limit. Each prefix is compared with every other prefix and with every changed key. */
const MAX_PREFIXES = 4096;

interface Options {
  redirect: number;
  broadcast: boolean;
  optIn: boolean;
  optOut: boolean;
  noLoop: boolean;
  readonly prefixes: string[];
}

function runTracking(context: CommandContext): void {
  const { args, reply, session } = context;
  const prefixCount = session.tracking?.mode.prefixes?.length ?? 0;
  if (context.args.count / 2 + prefixCount > MAX_PREFIXES) {
    reply.error(ERRORS.trackingTooManyPrefixes(MAX_PREFIXES));
    return;
  }
  const options = readOptions(context);
  if (options === null) return;
  if (args.equalsIgnoreCase(2, 'OFF')) {
    session.track(null);
    reply.ok();
    return;
  }
  if (!args.equalsIgnoreCase(2, 'ON')) {
    reply.error(ERRORS.syntax);
    return;
  }
  const mode = session.tracking?.mode ?? null;
  const error = findOptionError(options, mode);
  if (error !== null) {
    reply.error(error);
    return;
  }
  session.track(modeOf(options, mode));
  reply.ok();
}

/** Parses the options. Writes an error and returns null if they are invalid. */
function readOptions({ args, node, reply }: CommandContext): Options | null {
  const options: Options = {
    redirect: 0,
    broadcast: false,
    optIn: false,
    optOut: false,
    noLoop: false,
    prefixes: [],
  };
  for (let i = 3; i < args.count; i++) {
    const more = i + 1 < args.count;
    if (more && args.equalsIgnoreCase(i, 'REDIRECT')) {
      const id = args.clampedInteger(++i);
      let error: string | null = null;
      if (options.redirect !== 0) error = ERRORS.trackingOneRedirect;
      else if (id === undefined) error = ERRORS.notInteger;
      else if (node.clients({ ids: new Set([id]) }).length === 0) error = ERRORS.trackingNoClient;
      if (error !== null) {
        reply.error(error);
        return null;
      }
      options.redirect = id ?? 0;
    } else if (more && args.equalsIgnoreCase(i, 'PREFIX')) options.prefixes.push(args.latin1(++i));
    else if (args.equalsIgnoreCase(i, 'BCAST')) options.broadcast = true;
    else if (args.equalsIgnoreCase(i, 'OPTIN')) options.optIn = true;
    else if (args.equalsIgnoreCase(i, 'OPTOUT')) options.optOut = true;
    else if (args.equalsIgnoreCase(i, 'NOLOOP')) options.noLoop = true;
    else {
      reply.error(ERRORS.syntax);
      return null;
    }
  }
  return options;
}

/** Returns an error message if the options conflict with each other or with the current mode, otherwise null. */
function findOptionError(options: Options, mode: TrackingMode | null): string | null {
  const { broadcast, optIn, optOut, prefixes } = options;
  if (!broadcast && prefixes.length > 0) return ERRORS.trackingPrefixNeedsBroadcast;
  if (mode !== null && (mode.prefixes !== null) !== broadcast)
    return ERRORS.trackingBroadcastSwitch;
  if (broadcast && (optIn || optOut)) return ERRORS.trackingBroadcastOption;
  if (optIn && optOut) return ERRORS.trackingBothOptions;
  const reads = mode?.reads ?? 'all';
  if ((optIn && reads === 'optout') || (optOut && reads === 'optin')) {
    return ERRORS.trackingOptionSwitch;
  }
  return broadcast ? overlap(prefixes, mode?.prefixes ?? []) : null;
}

/** Returns an error message if one prefix starts with another, which would invalidate a key twice. */
function overlap(prefixes: readonly string[], former: readonly string[]): string | null {
  for (const [at, prefix] of prefixes.entries()) {
    for (const other of former) {
      if (prefixesOverlap(prefix, other)) return ERRORS.trackingPrefixOverlap(prefix, other, true);
    }
    for (const other of prefixes.slice(at + 1)) {
      if (prefixesOverlap(prefix, other)) return ERRORS.trackingPrefixOverlap(prefix, other, false);
    }
  }
  return null;
}

function prefixesOverlap(one: string, other: string): boolean {
  return one.startsWith(other) || other.startsWith(one);
}

/** Builds the new tracking mode. New prefixes are added to the existing ones. */
function modeOf(options: Options, former: TrackingMode | null): TrackingMode {
  const { broadcast, noLoop, optIn, optOut, prefixes, redirect } = options;
  let reads: TrackedReads = 'all';
  if (optIn) reads = 'optin';
  else if (optOut) reads = 'optout';
  const added = prefixes.length === 0 ? [''] : prefixes;
  const all = [...new Set([...(former?.prefixes ?? []), ...added])].toSorted();
  return { redirect, prefixes: broadcast ? all : null, reads, noLoop };
}

export const clientTracking = connectionCommand({
  name: 'tracking',
  arity: -3,
  since: '6.0.0',
  summary: 'Turns invalidation messages for client-side caching on or off for this connection.',
  complexity: 'O(N), N = prefixes',
  flags: FLAGS,
  arguments: [
    {
      name: 'status',
      type: 'oneof',
      arguments: [
        { name: 'on', token: 'ON', type: 'pure-token' },
        { name: 'off', token: 'OFF', type: 'pure-token' },
      ],
    },
    { name: 'client-id', type: 'integer', token: 'REDIRECT', flags: ['optional'] },
    {
      name: 'prefix',
      type: 'string',
      token: 'PREFIX',
      flags: ['optional', 'multiple', 'multiple_token'],
    },
    optionalToken('BCAST'),
    optionalToken('OPTIN'),
    optionalToken('OPTOUT'),
    optionalToken('NOLOOP'),
  ],
  run: runTracking,
});

export const clientCaching = connectionCommand({
  name: 'caching',
  arity: 3,
  since: '6.0.0',
  summary:
    'Selects whether the keys that the next command reads are tracked, in OPTIN or OPTOUT mode.',
  complexity: 'O(1)',
  flags: FLAGS,
  arguments: [
    {
      name: 'mode',
      type: 'oneof',
      arguments: [
        { name: 'yes', token: 'YES', type: 'pure-token' },
        { name: 'no', token: 'NO', type: 'pure-token' },
      ],
    },
  ],
  run: ({ args, reply, session }) => {
    const reads = session.tracking?.mode.reads ?? null;
    const yes = args.equalsIgnoreCase(2, 'YES');
    if (reads === null) reply.error(ERRORS.cachingWithoutTracking);
    else if (!yes && !args.equalsIgnoreCase(2, 'NO')) reply.error(ERRORS.syntax);
    else if (yes && reads !== 'optin') reply.error(ERRORS.cachingYesNeedsOptIn);
    else if (!yes && reads !== 'optout') reply.error(ERRORS.cachingNoNeedsOptOut);
    else {
      session.setCaching();
      reply.ok();
    }
  },
});

export const clientGetRedirect = connectionCommand({
  name: 'getredir',
  arity: 2,
  since: '6.0.0',
  summary:
    "Returns the ID of the client that receives this connection's invalidations: 0 if not redirected, -1 if tracking is off.",
  complexity: 'O(1)',
  flags: FLAGS,
  run: ({ reply, session }) => reply.integer(session.tracking?.mode.redirect ?? -1),
});

function flagsOf(tracking: TrackingState | null): string[] {
  if (tracking === null) return ['off'];
  const { caching, mode, redirectBroken } = tracking;
  const flags = ['on'];
  if (mode.prefixes !== null) flags.push('bcast');
  if (mode.reads !== 'all') flags.push(mode.reads);
  if (caching) flags.push(mode.reads === 'optin' ? 'caching-yes' : 'caching-no');
  if (mode.noLoop) flags.push('noloop');
  if (redirectBroken) flags.push('broken_redirect');
  return flags;
}

export const clientTrackingInfo = connectionCommand({
  name: 'trackinginfo',
  arity: 2,
  since: '6.2.0',
  summary: 'Returns the tracking settings of this connection.',
  complexity: 'O(1)',
  flags: FLAGS,
  run: ({ reply, session }) => {
    const { tracking } = session;
    const flags = flagsOf(tracking);
    const prefixes = tracking?.mode.prefixes ?? [];
    reply.map(3);
    reply.bulkLatin1('flags');
    reply.set(flags.length);
    for (const flag of flags) reply.bulkLatin1(flag);
    reply.bulkLatin1('redirect');
    reply.integer(tracking?.mode.redirect ?? -1);
    reply.bulkLatin1('prefixes');
    reply.array(prefixes.length);
    for (const prefix of prefixes) reply.bulkLatin1(prefix);
  },
});
