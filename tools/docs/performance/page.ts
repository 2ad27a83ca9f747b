/** Renders the performance page. Each sentence is either computed from the results or true for any results. */
import { pairedRatio } from '#bench/load/comparison.ts';
import { formatNumber, mebibytes, ratio, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import { type LoadResults, MAX_BUSY_SHARE, type Results } from '#bench/page/results.ts';
import { page, title } from '../markdown.ts';
import {
  capitalized,
  generatorNote,
  latencyCell,
  latencyLoads,
  noiseFactors,
  percentAbove,
  rateCell,
  throughputLoads,
  titleOf,
  typical,
} from './loads.ts';
import { renderSummary } from './summary.ts';
import { renderTable, type TailResults } from '#bench/tail/results.ts';

const METHOD = '../internals/performance-method.md';

export function renderPage(results: Results, tail: TailResults): string {
  return page([
    title('Performance', 'performance/*.json'),
    ...warningsOf(results),
    ...backgroundWork(tail),
    ...introduction(results),
    '## Summary',
    ...renderSummary(results),
    ...throughput(results),
    ...latency(results),
    ...otherLoads(results),
    ...memory(results),
    ...failover(results),
    ...backups(results),
    ...migration(results),
    ...OTHER_BENCHMARKS,
  ]);
}

/** Returns the reasons why the results must not be published. */
export function warningsOf(results: Results): string[] {
  const wasBusy = Object.values(results).some(
    ({ conditions }) => conditions.busyShare > MAX_BUSY_SHARE,
  );
  return [
    ...(results.shard.setup.isTrial
      ? ['**This is a trial run. Its figures are meaningless.**']
      : []),
    ...(wasBusy ? ['**Other programs used the CPUs during this run.**'] : []),
  ];
}

function backgroundWork({ setup, conditions, load, servers }: TailResults): string[] {
  const { get, set } = load.perSecond;
  const steadySteal = (name: 'holdfast' | 'valkey'): string =>
    `${Math.round(100 * median(servers[name].map(([steady]) => steady.stolenShare)))} %`;
  return [
    '## Latency during background work',
    '![Latency over time during each event](performance/tail.svg)',
    `A shard with ${formatNumber((load.keys * load.valueBytes) / 1e6)} MB receives ${formatNumber(get)} GETs and ${formatNumber(set)} SETs per second. Valkey ${setup.valkey} is one process with \`appendfsync always\`, and shares its CPU with its child processes.
The chart and the table show the median of ${servers.holdfast.length} [runs](performance/tail.json) (${conditions.date.slice(0, 10)}, commit \`${setup.commit.slice(0, 8)}\`), with ratios to the steady load.
Steal time, here ${steadySteal('holdfast')} for Holdfast and ${steadySteal('valkey')} for Valkey, raises the steady p99 and so lowers these ratios ([method](${METHOD}#latency-during-background-work)).
The control is an identical shard without events, so its ratios show the noise.`,
    renderTable(servers.holdfast, servers.valkey, servers.control),
  ];
}

function introduction(results: Results): string[] {
  const { setup, conditions, figures } = results.shard;
  const syncMs = median(Object.values(results).map((section) => section.conditions.syncMs));
  return [
    '## Setup',
    `The other sections use Valkey ${setup.valkey}. Their figures come from one run of \`npm run bench:page\`, on
${conditions.date.slice(0, 10)} at commit \`${setup.commit.slice(0, 8)}\`. The [raw results](performance/results.json) have every round, and [Benchmarking](${METHOD})
explains the method and where the time goes.`,
    `The machine has ${setup.cpuCount} CPUs (${setup.cpuModel}) and ${Math.round(setup.memoryBytes / 2 ** 30)} GiB of memory, and its disk syncs 4 KiB in ${formatNumber(syncMs)} ms. It runs Linux ${setup.kernel} and
Node.js ${setup.node}, with Holdfast's [${figures.ioPath} I/O path](../internals/native-io.md). **All members share this machine and its disk.** In production, each member can have
its own CPUs and disk, but every write also waits for a network round trip. Rely on the ratios more than on the absolute figures.`,
    `Unless a section states otherwise, these servers run with TLS and reply to a write only when it is on disk:

| Server | Configuration | An acknowledged write is on |
| --- | --- | --- |
| Holdfast | The default shard: a primary, a replica and a log member, with \`durability: sync\` | Two of three members |
| Valkey | One process with \`appendfsync always\` | One server |
| Valkey with a replica | Two such processes. Each write or pipeline ends with \`WAITAOF 1 1 0\`. | Both servers |`,
  ];
}

function describeRounds([{ settings }]: readonly LoadResults[]): string {
  return `the median of ${settings.rounds} rounds of ${settings.seconds} s`;
}

function throughput(results: Results): string[] {
  const loads = throughputLoads(results);
  const noise = noiseFactors(results);
  const { cpuCount } = results.shard.setup;
  return [
    '## Throughput',
    `The loads use 50 connections and 64-byte values unless their name states otherwise, and a pipeline has 16 commands. The load generator has one CPU,
and all processes of a server share ${cpuCount === 2 ? 'the other' : 'the others'}. Each rate is ${describeRounds(loads)}, in operations per second.`,
    '![Bar chart of the rates in the next table](performance/throughput.svg)',
    table(
      [
        'Load',
        'Holdfast',
        'Valkey',
        'With a replica',
        'Holdfast ÷ Valkey',
        'Holdfast ÷ with a replica',
        'Holdfast ÷ control',
      ],
      loads.map((load) => {
        const { holdfast, valkey, replicated, control } = load;
        return [
          titleOf(load),
          ...[holdfast, valkey, replicated].map(rateCell),
          ...[valkey, replicated, control].map((theirs) =>
            theirs === undefined ? '' : pairedRatio(holdfast, theirs),
          ),
        ];
      }),
    ),
    ...generatorNote(loads),
    `The servers take turns. A ratio is the median of the rounds' ratios, followed by their quartiles, so it can differ from the quotient of two rates.
The *control* is a second, identical Holdfast shard, which shows the noise: the two shards differed by ${percentAbove(median(noise))} for the median load, and by at most ${percentAbove(Math.max(...noise))}.`,
    `The generator is \`redis-benchmark\` ${results.shard.setup.redisBenchmark}, whose rounds include their TLS handshakes. Holdfast's own generator, which excludes them, sends the
loads with \`WAITAOF\`, at half load, of BullMQ and of BLPOP. Valkey with a replica has no figure for one client, whose \`WAITAOF\` [waits for a timer](${METHOD}#servers).`,
  ];
}

function latency(results: Results): string[] {
  return [
    '## Latency',
    `The table shows the median / p99 in milliseconds, without pipelining. At half load, every server gets at most half the SET rate of the slowest one.
In the other rows, each connection sends its next command at once, so the latency with 50 connections includes queueing.`,
    '![Bar chart of the latencies in the next table](performance/latency.svg)',
    table(
      ['Load', 'Holdfast', 'Control', 'Valkey', 'Valkey with a replica'],
      latencyLoads(results).map((load) => [
        titleOf(load),
        ...[load.holdfast, load.control, load.valkey, load.replicated].map(latencyCell),
      ]),
    ),
  ];
}

function rateTable(loads: readonly LoadResults[]): string[] {
  const rows = loads.map((load) => {
    const both = [load.holdfast, load.valkey];
    const cpu = both.map((rounds) => formatNumber(typical(rounds, 'cpuMicroseconds')));
    return [
      titleOf(load),
      ...both.map(rateCell),
      pairedRatio(load.holdfast, load.valkey),
      cpu.join(' / '),
    ];
  });
  const head = ['Load', 'Holdfast', 'Valkey', 'Holdfast ÷ Valkey', 'CPU µs, Holdfast / Valkey'];
  return [table(head, rows), ...generatorNote(loads)];
}

function otherLoads({ commands, async }: Results): string[] {
  return [
    '## Other commands',
    `All loads are pipelined, and each rate is ${describeRounds(commands.figures)}. The CPU time is that of the primary, for one operation. The rate limiter calls
\`INCR\` and \`PEXPIRE\`. In the last row, one connection pushes to 50 waiting clients, with 16 pushes in flight.`,
    '![Bar chart of the rates in the next table](performance/commands.svg)',
    ...rateTable(commands.figures),
    '## Writes without durability',
    `Here Valkey has no persistence and no replica, as in a cache. Holdfast has [\`durability: async\`](../concepts/durability.md#asynchronous-durability): it
replies without waiting, but still writes each change to three logs.`,
    ...rateTable(async.figures),
  ];
}

function memory({ memory: { figures: items }, idle }: Results): string[] {
  const { holdfast: members, valkey } = idle.figures;
  const warmBytes = median(items.map(({ holdfast }) => holdfast.beforeBytes));
  return [
    '## Memory',
    `The table shows the growth of resident memory in bytes per item, for one Holdfast member and for Valkey without persistence. Each primary and replica
holds all data of its shard.`,
    table(
      ['Item', 'Count', 'Holdfast', 'Valkey', 'Holdfast ÷ Valkey'],
      items.map(({ title: item, holdfast: ours, valkey: theirs }) => [
        capitalized(item),
        ...[ours.items, ours.bytesPerItem, theirs.bytesPerItem].map(formatNumber),
        ratio(ours.bytesPerItem, theirs.bytesPerItem),
      ]),
    ),
    `The measurement starts after a warm-up has filled the fixed buffers, and the member collects its garbage before each reading. The member,
which has no memory limit here, starts at ${mebibytes(warmBytes)}, and Valkey at ${mebibytes(median(items.map((item) => item.valkey.beforeBytes)))}.
Holdfast allocates its first 16 MiB for data in advance, so its figures for a million items can be up to 17 bytes too low.`,
    '### Idle servers',
    `These servers have no data, no clients and no client TLS, and started half a minute earlier. Valkey has no persistence. The memory that is not private is mostly the executable, which all
members on a machine share.`,
    table(
      ['Process', 'Resident memory', 'Private memory', 'CPU, ms per second'],
      [...members, { ...valkey[0], title: 'Valkey' }].map((one) => [
        one.title,
        ...[one.residentBytes, one.privateBytes].map(mebibytes),
        formatNumber(one.cpuMsPerSecond),
      ]),
    ),
  ];
}

function failover({ failover: { figures } }: Results): string[] {
  const events = [
    ['The primary is killed with SIGKILL', figures.kill],
    ['Planned switchover', figures.switchover],
  ] as const;
  return [
    '## Failover',
    'In this section and the next two, clients do not use TLS, and all processes share all CPUs.',
    `Sixteen writers follow \`MOVED\` at once, and try another member if their connection breaks. The outage is the longest time in which none of them
received an acknowledgement. Client libraries [can take longer](../how-to/configure-clients.md).`,
    table(
      ['Event', 'Count', 'Median outage, ms', 'Longest outage, ms', 'Additional elections'],
      events.map(([event, { pauses, falsePrimaries }]) => {
        const outages = pauses.map(({ allMs }) => allMs);
        return [
          event,
          ...[outages.length, median(outages), Math.max(...outages), falsePrimaries].map(
            formatNumber,
          ),
        ];
      }),
    ),
  ];
}

function backups({ backups: { figures } }: Results): string[] {
  const dataSets = [
    ['strings of 1,000 bytes', figures.strings],
    ['collections', figures.collections],
  ] as const;
  const rows = dataSets.flatMap(([data, times]) =>
    (
      [
        ['Backup', times.backupSeconds, times.saveSeconds],
        ['Restart', times.restartSeconds, times.loadSeconds],
        ['Restore', times.restoreSeconds, times.loadSeconds],
      ] as const
    ).map(([operation, ours, theirs]) => [
      `${operation}, ${formatNumber(times.keys)} ${data}`,
      ...[ours, theirs].map(formatNumber),
      ratio(ours, theirs),
    ]),
  );
  const peakBytes = Math.max(figures.strings.peakBytes, figures.collections.peakBytes);
  return [
    '## Backup, restart and restore',
    `A shard with one data member, two log members and no clients is backed up to a folder, restarted after SIGKILL, and restored into a new cluster.
Valkey has no append-only file. It runs \`BGSAVE\` for the backup, and starts from that file for both the restart and the restore. A collection is a hash, list, set or sorted set with 200
elements of 40 bytes. Each time is measured once.`,
    table(['Operation', 'Holdfast, s', 'Valkey, s', 'Holdfast ÷ Valkey'], rows),
    `A restore includes the start of the cluster, and the job and all three members verify the data. The backup job used at most ${mebibytes(peakBytes)} of memory.
[Size a cluster](../how-to/size-a-cluster.md#recovery-time) has restart times for larger shards.`,
  ];
}

function migration({ migration: { figures } }: Results): string[] {
  const servers = [
    ['Holdfast', figures.holdfast],
    ['Valkey', figures.valkey],
  ] as const;
  return [
    '## Slot migration',
    `One shard migrates all its slots to another, once, with ${formatNumber(figures.holdfast.megabytes)} MB in values of 1,000 bytes, while nine clients write. A Valkey shard is one process. It migrates all
slots at once with \`CLUSTER MIGRATESLOTS\`, so it has only one cutover. The cutover is the latency of a write to a slot while its owner changes. Holdfast's time excludes the snapshot that the
target creates afterwards.`,
    table(
      [
        'Server',
        'Time, s',
        'Median cutover, ms',
        'Longest cutover, ms',
        'Write p99 before, ms',
        'Write p99 during, ms',
      ],
      servers.map(([server, { seconds, before, during }]) => {
        const { cutOversMs, p99Ms } = during;
        return [
          server,
          ...[seconds, median(cutOversMs), Math.max(...cutOversMs), before.p99Ms, p99Ms].map(
            formatNumber,
          ),
        ];
      }),
    ),
  ];
}

const OTHER_BENCHMARKS = [
  '## Other benchmarks',
  `These benchmarks are not part of the run. The linked pages have the figures that you need for sizing, and [Benchmarking](${METHOD}#groups) lists all groups.`,
  `| Subject | Command |
| --- | --- |
| More commands and types, also compared with Redis | \`npm run bench -- throughput durable memory\` |
| Pub/sub, replica lag and latency stalls | \`npm run bench -- pubsub replica stalls\` |
| [Data tiering](../how-to/data-tiering.md#measured-speed-and-restart-time) | \`npm run bench -- tiering\` |
| [Vector search](../internals/vector-index.md#measurements) | \`npm run bench -- search\` |
| [Large shards and values](limits.md#tested-sizes) | \`npm run bench -- large-shard large\` |
| [Recovery of large shards](../how-to/size-a-cluster.md#recovery-time) | \`npm run bench -- returning\` |
| [Point-in-time recovery](../how-to/point-in-time-recovery.md#costs) | \`npm run bench -- archive\` |
| [Live migration](../how-to/migrate-from-redis.md#speed) | \`npm run bench -- follow\` |
| [Failover on Kubernetes](../concepts/failure-modes.md#outages-on-kubernetes) | \`npm run e2e -- failover\` |
| [The operator](../how-to/size-the-operator.md#tested-sizes) | \`npm run bench:operator\` |`,
];
