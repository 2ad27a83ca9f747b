/** Implements HOTKEYS, which reports the keys that cost this member the most execution time and network bytes. */
import { latin1 } from '#base/bytes.ts';
import { SLOT_COUNT, type SlotRange } from '#base/slot.ts';
import { optionalToken, serverCommand } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import { KEY_READ } from '#protocol/acl/selector.ts';
import type { User } from '#protocol/acl/users.ts';
import { parseStart } from './start-options.ts';
import type { TopKeys, WeightedKey } from './top-keys.ts';
import type { Collection } from './tracker.ts';

const NS_PER_US = 1000;

const SHARED = {
  since: '8.6.0',
  complexity: 'O(1)',
  flags: ['admin', 'noscript'],
  categories: ['admin', 'dangerous'],
  tips: ['request_policy:special'],
} as const;

/** Returns null in standalone mode. */
function ownedSlots({ node, session }: CommandContext): readonly SlotRange[] | null {
  if (!node.clusterMode) return null;
  const own = node
    .clusterShards(session.listener)
    .find(({ members }) => members.some(({ nodeId }) => nodeId === node.nodeId));
  return own?.slots ?? [];
}

function runStart(context: CommandContext): void {
  const { args, node, reply } = context;
  node.hotKeys.expire();
  const options = node.hotKeys.isActive
    ? 'ERR hotkey tracking session already in progress'
    : parseStart(args, ownedSlots(context));
  if (typeof options === 'string') {
    reply.error(options);
    return;
  }
  node.hotKeys.start(options);
  reply.ok();
}

function runStop({ node: { hotKeys }, reply }: CommandContext): void {
  hotKeys.expire();
  if (hotKeys.isActive) reply.ok();
  else reply.null();
  hotKeys.stop();
}

function runReset({ node: { hotKeys }, reply }: CommandContext): void {
  hotKeys.expire();
  if (hotKeys.isActive) {
    reply.error('ERR hotkey tracking session in progress, stop tracking first');
    return;
  }
  hotKeys.collection = null;
  reply.ok();
}

function runGet(context: CommandContext): void {
  const { node, reply, session } = context;
  node.hotKeys.expire();
  const { collection, isActive } = node.hotKeys;
  if (collection === null) {
    reply.null();
    return;
  }
  const { options, byCpu, byNetwork } = collection;
  const totals = Object.entries(totalsOf(collection, collection.atEnd ?? node.hotKeys.usage()));
  reply.array(1);
  reply.map(3 + totals.length + Number(byCpu !== null) + Number(byNetwork !== null));
  reply.bulkText('tracking-active');
  reply.integer(Number(isActive));
  reply.bulkText('sample-ratio');
  reply.integer(options.sampleRatio);
  reply.bulkText('selected-slots');
  const ranges =
    options.slots === null
      ? (ownedSlots(context) ?? [[0, SLOT_COUNT - 1]])
      : rangesOf(options.slots);
  reply.array(ranges.length);
  for (const [first, last] of ranges) {
    reply.array(first === last ? 1 : 2);
    reply.integer(first);
    if (first !== last) reply.integer(last);
  }
  for (const [name, value] of totals) {
    reply.bulkText(name);
    // CONFIG RESETSTAT lowers the counters of the process.
    reply.integer(Math.max(0, Math.floor(value)));
  }
  const writeKeys = (title: string, keys: TopKeys | null, unit: number): void => {
    if (keys === null) return;
    const shown = keys
      .ranked()
      .values()
      .filter((key) => mayRead(session.user, key))
      .take(options.count)
      .toArray();
    reply.bulkText(title);
    reply.array(2 * shown.length);
    for (const { name, omittedBytes, weight } of shown) {
      reply.bulkLatin1(
        latin1(name) + (omittedBytes === 0 ? '' : `... (${omittedBytes} more bytes)`),
      );
      reply.integer(Math.ceil(weight / unit));
    }
  };
  writeKeys('by-cpu-time-us', byCpu, NS_PER_US);
  writeKeys('by-net-bytes', byNetwork, 1);
}

function totalsOf(collection: Collection, end: Collection['atStart']): Record<string, number> {
  const { options, all, selected, sampled, atStart } = collection;
  const hasSlots = options.slots !== null;
  const hasSample = hasSlots && options.sampleRatio > 1;
  return {
    ...(hasSample && { 'sampled-commands-selected-slots-us': sampled.timeNs / NS_PER_US }),
    ...(hasSlots && { 'all-commands-selected-slots-us': selected.timeNs / NS_PER_US }),
    'all-commands-all-slots-us': all.timeNs / NS_PER_US,
    ...(hasSample && { 'net-bytes-sampled-commands-selected-slots': sampled.bytes }),
    ...(hasSlots && { 'net-bytes-all-commands-selected-slots': selected.bytes }),
    'net-bytes-all-commands-all-slots': all.bytes,
    'collection-start-time-unix-ms': collection.startedAtMs,
    'collection-duration-ms': end.timeMs - atStart.timeMs,
    ...(options.tracksCpu && {
      'total-cpu-time-user-ms': end.userMs - atStart.userMs,
      'total-cpu-time-sys-ms': end.systemMs - atStart.systemMs,
    }),
    ...(options.tracksNetwork && { 'total-net-bytes': end.networkBytes - atStart.networkBytes }),
  };
}

function rangesOf(slots: Uint8Array): SlotRange[] {
  const ranges: SlotRange[] = [];
  for (let first = slots.indexOf(1); first >= 0;) {
    const gap = slots.indexOf(0, first);
    const end = gap < 0 ? SLOT_COUNT : gap;
    ranges.push([first, end - 1]);
    first = slots.indexOf(1, end);
  }
  return ranges;
}

/** The end of a truncated name is unknown, so the user must be allowed to read every key with that start. */
function mayRead({ selectors }: User, { name, omittedBytes }: WeightedKey): boolean {
  return selectors.some((selector) =>
    omittedBytes === 0
      ? selector.allowsKey(name, 0, name.length, KEY_READ)
      : selector.allowsPrefix(name, KEY_READ),
  );
}

function integerOption(token: string, name: string): ArgumentDoc {
  return { name, type: 'integer', token, flags: ['optional'] };
}

const COUNT: ArgumentDoc = { name: 'count', type: 'integer' };

const start = serverCommand({
  ...SHARED,
  name: 'start',
  arity: -2,
  summary: 'Starts to measure the execution time or the network bytes of each key.',
  arguments: [
    {
      name: 'metrics',
      type: 'block',
      token: 'METRICS',
      arguments: [COUNT, optionalToken('CPU'), optionalToken('NET')],
    },
    integerOption('COUNT', 'k'),
    integerOption('DURATION', 'seconds'),
    integerOption('SAMPLE', 'ratio'),
    {
      name: 'slots',
      type: 'block',
      token: 'SLOTS',
      flags: ['optional'],
      arguments: [COUNT, { name: 'slot', type: 'integer', flags: ['multiple'] }],
    },
  ],
  run: runStart,
});

const stop = serverCommand({
  ...SHARED,
  name: 'stop',
  arity: 2,
  summary: 'Stops the measurement and keeps its results.',
  run: runStop,
});

const get = serverCommand({
  ...SHARED,
  name: 'get',
  arity: 2,
  summary: 'Returns the hottest keys that the user may read.',
  complexity: 'O(N), N = tracked keys, at most 1,024',
  tips: ['nondeterministic_output', 'request_policy:special', 'response_policy:special'],
  run: runGet,
});

const reset = serverCommand({
  ...SHARED,
  name: 'reset',
  arity: 2,
  summary: 'Discards the results of a stopped measurement.',
  run: runReset,
});

const help = helpOf({
  container: 'hotkeys',
  group: 'server',
  since: '8.6.1',
  categories: [],
  lines: [
    'START METRICS <count> [CPU] [NET] [COUNT <k>] [DURATION <seconds>] [SAMPLE <ratio>] [SLOTS <count> <slot> ...]',
    '    Measure the execution time or the network bytes of each key on this member. COUNT is the number',
    '    of keys to report (default: 10). With SAMPLE, one command in <ratio> is measured.',
    'STOP',
    '    Stop the measurement and keep its results.',
    'GET',
    '    Return the hottest keys that you may read.',
    'RESET',
    '    Discard the results of a stopped measurement.',
  ],
});

export const hotkeys = serverCommand({
  name: 'hotkeys',
  arity: -2,
  since: '8.6.0',
  summary: 'Groups the subcommands that find the keys with the most load.',
  complexity: 'varies by subcommand',
  flags: [],
  subcommands: [get, help, reset, start, stop],
});
