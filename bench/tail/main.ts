/** Implements `npm run bench:tail`, which measures latency at a fixed rate while a shard does background work. */
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { progress } from '#bench/groups/group.ts';
import { currentConditions, currentSetup } from '#bench/page/machine.ts';
import { buildBaseline } from '#bench/servers/baseline.ts';
import { Machines } from './machines.ts';
import { renderTable, type ServerName, type TailResults } from './results.ts';
import { HoldfastSubject, startValkey, type Subject } from './subjects.ts';
import { EVENTS, measureTimeline, type Timeline } from './timeline.ts';
import { createScratchFolder } from '#bench/servers/scratch-folder.ts';

const HELP = `npm run bench:tail [-- OPTIONS EVENT…]

  EVENT            steady, ${EVENTS.join(', ')} (default: all)
  --rounds N       runs of each server; the median is reported (default 3)
  --keys N         values of 1,000 bytes (default 1000000)
  --gets N         reads per second (default 4000)
  --sets N         writes per second (default 1000)
  --mibps N        write limit of each volume, in MiB per second (default 125)
  --iops N         the same in writes per second (default: none)
  --sector N       sector size of the volumes: 512 or 4096 (default 512)
  --alone          omit Valkey and the control shard
  --against COMMIT also run that commit's members
  --output FILE    save the results as JSON; needs committed code and an idle machine
  --directory DIR  folder for the volumes (default: the system's temporary folder)
`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    help: { type: 'boolean', default: false },
    rounds: { type: 'string', default: '3' },
    keys: { type: 'string', default: '1000000' },
    gets: { type: 'string', default: '4000' },
    sets: { type: 'string', default: '1000' },
    mibps: { type: 'string', default: '125' },
    iops: { type: 'string', default: '0' },
    sector: { type: 'string', default: '512' },
    alone: { type: 'boolean', default: false },
    against: { type: 'string' },
    output: { type: 'string' },
    directory: { type: 'string', default: tmpdir() },
  },
});

const load = {
  keys: Number(values.keys),
  valueBytes: 1000,
  perSecond: { get: Number(values.gets), set: Number(values.sets) },
};
const volume = {
  bytesPerSecond: Number(values.mibps) * 2 ** 20,
  writesPerSecond: Number(values.iops),
  sectorBytes: Number(values.sector),
};
const events = EVENTS.filter((name) => positionals.length === 0 || positionals.includes(name));

/** Valkey presents the certificate of the last Holdfast shard, which is kept in `root`. */
async function start(
  name: ServerName,
  machines: Machines,
  root: string,
  memberProgram?: string,
): Promise<Subject> {
  const files = {
    key: join(root, 'tls.key'),
    certificate: join(root, 'tls.crt'),
    ca: join(root, 'ca.crt'),
  };
  if (name === 'valkey') return await startValkey(machines, join(root, name), files);
  const subject = await HoldfastSubject.start(machines, join(root, name), memberProgram);
  for (const file of ['key', 'certificate', 'ca'] as const)
    cpSync(subject.certificate[file], files[file], { dereference: true });
  return subject;
}

async function measure(name: ServerName, root: string, memberProgram?: string): Promise<Timeline> {
  progress(`tail: starting ${name}`);
  const machines = new Machines(volume);
  try {
    const subject = await start(name, machines, root, memberProgram);
    const phases = ['steady' as const, ...(name === 'control' ? [] : events)];
    try {
      return await measureTimeline(subject, machines, load, phases);
    } finally {
      await subject.stop();
    }
  } finally {
    machines.close();
    rmSync(join(root, name), { recursive: true, force: true });
  }
}

async function main(): Promise<void> {
  const unknown = positionals.find((name) => !['steady', ...EVENTS].includes(name));
  if (unknown !== undefined) throw new Error(`unknown event ${unknown}; see --help`);
  const root = createScratchFolder(values.directory);
  const { against, output } = values;
  const setup = currentSetup(output === undefined);
  const conditions = await currentConditions(root, output === undefined);
  const baseline = against === undefined ? null : buildBaseline(against, join(root, 'build'));
  const servers: Record<ServerName, Timeline[]> = {
    holdfast: [],
    control: [],
    valkey: [],
    baseline: [],
  };
  for (let round = 0; round < Number(values.rounds); round++) {
    servers.holdfast.push(await measure('holdfast', root));
    if (baseline !== null)
      servers.baseline.push(await measure('baseline', root, baseline.memberProgram));
    for (const name of values.alone ? [] : (['valkey', 'control'] as const))
      servers[name].push(await measure(name, root));
    const results: TailResults = { setup, conditions, load, volume, servers };
    if (output !== undefined) writeFileSync(output, `${JSON.stringify(results)}\n`);
  }
  process.stdout.write(`${renderTable(servers.holdfast, servers.valkey, servers.control)}\n`);
  if (baseline !== null)
    process.stdout.write(
      `\n${baseline.commit}:\n\n${renderTable(servers.baseline, servers.valkey, [])}\n`,
    );
}

if (values.help) process.stdout.write(HELP);
else await main();
