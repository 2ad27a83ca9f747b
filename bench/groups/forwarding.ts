/**
 * Measures the cost of proxying in standalone mode, by sending the same load to the primary directly and through a
 * replica.
 */
import { fill, runLoad } from '#bench/load/run.ts';
import { formatNumber, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import { cpuNanoseconds } from '#bench/measure/process-cpu.ts';
import { holdfastWithReplica } from '#bench/servers/holdfast.ts';
import { type Group, type GroupContext, progress } from './group.ts';
import { COMMANDS, toSend, withValue } from './throughput-cases.ts';

const NAMES = ['get-p1', 'get-p16', 'set-p1', 'set-p16'];
const CONNECTIONS = 50;
const VALUE_BYTES = 64;

export const forwarding: Group = { name: 'forwarding', usual: NAMES, all: NAMES, run };

interface Run {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** CPU time per command. */
  readonly primaryMicroseconds: number;
  readonly replicaMicroseconds: number;
}

async function run({ settings, cases, directory }: GroupContext): Promise<string> {
  const kind = holdfastWithReplica({
    title: 'Holdfast',
    durability: 'sync',
    nodeOptions: { clusterMode: 'no' },
  });
  const server = await kind.start(directory);
  const pids = [server.port, server.replicaPort].map((port) => server.pidAt(port));
  const measure = async (name: string, port: number): Promise<Run> => {
    const [command, pipeline] = name.split('-p');
    const before = pids.map(cpuNanoseconds);
    const observed = await runLoad({
      port,
      commands: [await toSend(COMMANDS[command], server, VALUE_BYTES)],
      connections: CONNECTIONS,
      pipeline: Number(pipeline),
      keys: COMMANDS[command].keys,
      seconds: settings.seconds,
    });
    const [primaryMicroseconds, replicaMicroseconds] = pids.map(
      (pid, at) => (cpuNanoseconds(pid) - before[at]) / 1000 / observed.commands,
    );
    return { ...observed, primaryMicroseconds, replicaMicroseconds };
  };
  const rows: string[][] = [];
  try {
    const { before, keys } = COMMANDS['get'];
    if (before !== undefined) {
      await fill(server, [withValue(before.command, VALUE_BYTES)], before.count, keys);
    }
    for (const name of cases) {
      const runs: Record<string, Run[]> = { direct: [], forwarded: [] };
      for (let round = 1; round <= settings.rounds; round++) {
        runs['direct'].push(await measure(name, server.port));
        runs['forwarded'].push(await measure(name, server.replicaPort));
        progress(`forwarding: ${name} ${round}/${settings.rounds}`);
      }
      for (const [way, measured] of Object.entries(runs)) rows.push(rowOf(name, way, measured));
    }
  } finally {
    await server.stop();
  }
  const head = ['', 'ops/s', 'p50 ms', 'p99 ms', 'CPU µs, primary', 'CPU µs, replica'];
  return `${CONNECTIONS} connections, ${VALUE_BYTES}-byte values, sync durability; CPU time is per command.\n\n${table(head, rows)}`;
}

function rowOf(name: string, way: string, runs: readonly Run[]): string[] {
  const of = (key: keyof Run): string => formatNumber(median(runs.map((one) => one[key])));
  return [
    `${name}, ${way}`,
    of('perSecond'),
    of('p50Ms'),
    of('p99Ms'),
    of('primaryMicroseconds'),
    of('replicaMicroseconds'),
  ];
}
