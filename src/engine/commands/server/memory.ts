/** Implements MEMORY, which reports the memory usage of individual keys and of this member. */
import { KEY, oneKey, serverCommand } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { fragmentationOf } from './fragmentation.ts';

function runUsage({ args, keyspace, reply }: CommandContext): void {
  for (let i = 3; i < args.count; i += 2) {
    if (i + 1 === args.count || !args.equalsIgnoreCase(i, 'SAMPLES')) {
      reply.error(ERRORS.syntax);
      return;
    }
    // SAMPLES is validated but otherwise ignored.
    const samples = args.clampedInteger(i + 1);
    if (samples === undefined || samples < 0) {
      reply.error(samples === undefined ? ERRORS.notInteger : ERRORS.syntax);
      return;
    }
  }
  const { bytes } = args;
  if (keyspace.peek(bytes, args.start(2), args.end(2)) === 'none') reply.null();
  else reply.integer(keyspace.memoryOfFound());
}

function runDoctor({ reply }: CommandContext): void {
  const text =
    'Nothing to report: keys and values are stored in an arena that is compacted automatically.\n';
  reply.verbatim('txt', text);
}

function runStats({ keyspace, node, reply }: CommandContext): void {
  const { memory, clients } = node.infoData();
  const { size } = keyspace;
  const { usedBytes, heldBytes, reservedBytes, peakBytes } = memory;
  const { wastedBytes, allocatorRatio, ratio } = fragmentationOf(memory);
  const counts: readonly (readonly [string, number])[] = [
    ['peak.allocated', peakBytes],
    ['total.allocated', usedBytes],
    ['startup.allocated', 0],
    ['clients.normal', clients.memoryBytes],
    ['aof.buffer', memory.logBufferBytes],
    ['keys.count', size],
    ['keys.bytes-per-key', size === 0 ? 0 : Math.floor(usedBytes / size)],
    ['dataset.bytes', usedBytes],
    ['allocator.allocated', heldBytes],
    ['allocator.active', reservedBytes],
    ['allocator.resident', reservedBytes],
    ['allocator-fragmentation.bytes', wastedBytes],
    ['fragmentation.bytes', wastedBytes],
  ];
  const ratios: readonly (readonly [string, number])[] = [
    ['dataset.percentage', usedBytes === 0 ? 0 : 100],
    ['peak.percentage', (100 * usedBytes) / Math.max(1, peakBytes)],
    ['allocator-fragmentation.ratio', allocatorRatio],
    ['fragmentation', ratio],
  ];
  reply.map(counts.length + ratios.length);
  for (const [name, value] of counts) {
    reply.bulkLatin1(name);
    reply.integer(value);
  }
  for (const [name, value] of ratios) {
    reply.bulkLatin1(name);
    reply.double(value);
  }
}

const doctor = serverCommand({
  name: 'doctor',
  arity: 2,
  since: '4.0.0',
  summary: 'Returns a fixed note on how Holdfast manages memory.',
  complexity: 'O(1)',
  flags: [],
  tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
  run: runDoctor,
});

const mallocStats = serverCommand({
  name: 'malloc-stats',
  arity: 2,
  since: '4.0.0',
  summary: 'Reports that allocator statistics are not supported.',
  complexity: 'O(1)',
  flags: [],
  tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
  run: ({ reply }) => reply.bulkLatin1('Stats not supported for the current allocator'),
});

const purge = serverCommand({
  name: 'purge',
  arity: 2,
  since: '4.0.0',
  summary: 'Does nothing, because free memory is released automatically.',
  complexity: 'O(1)',
  flags: [],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  run: ({ reply }) => reply.ok(),
});

const stats = serverCommand({
  name: 'stats',
  arity: 2,
  since: '4.0.0',
  summary: 'Returns the key count and memory totals of this member.',
  complexity: 'O(1)',
  flags: [],
  scope: 'whole',
  tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
  run: runStats,
});

const usage = serverCommand({
  name: 'usage',
  arity: -3,
  since: '4.0.0',
  summary: 'Returns the number of bytes that a key and its value occupy.',
  complexity: 'O(1)',
  flags: ['readonly'],
  categories: ['read'],
  keys: [oneKey(2, ['RO'])],
  scope: 'keys',
  arguments: [KEY, { name: 'count', type: 'integer', token: 'SAMPLES', flags: ['optional'] }],
  run: runUsage,
});

const help = helpOf({
  container: 'memory',
  group: 'server',
  since: '4.0.0',
  categories: [],
  lines: [
    'DOCTOR',
    '    Return a fixed note on how Holdfast manages memory.',
    'MALLOC-STATS',
    '    Report that allocator statistics are not supported.',
    'PURGE',
    '    Do nothing. Free memory is released automatically.',
    'STATS',
    '    Return the key count and memory totals.',
    'USAGE <key> [SAMPLES <count>]',
    '    Return the number of bytes that a key and its value occupy. SAMPLES is ignored.',
  ],
});

export const memory = serverCommand({
  name: 'memory',
  arity: -2,
  since: '4.0.0',
  summary: 'Reports the memory usage of keys and of this member.',
  complexity: 'varies by subcommand',
  flags: [],
  subcommands: [doctor, help, mallocStats, purge, stats, usage],
});
