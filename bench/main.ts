/**
 * Implements `npm run bench [-- CASE…]`, which compares Holdfast with redis-server and valkey-server in one run on the
 * same machine. CASE is GROUP:CASE or a prefix of it. Tables go to stdout and progress goes to stderr.
 */
import { rmSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { addressUnits } from './groups/address-units.ts';
import { archive } from './groups/archive.ts';
import { backups } from './groups/backups.ts';
import { blocking } from './groups/blocking.ts';
import { capture } from './groups/capture.ts';
import { connectionStorms } from './groups/connection-storms.ts';
import { defaultShard } from './groups/default-shard.ts';
import { delays } from './groups/delays.ts';
import { durable } from './groups/durable.ts';
import { failover } from './groups/failover.ts';
import { follow } from './groups/follow.ts';
import { forwarding } from './groups/forwarding.ts';
import type { Group, Settings } from './groups/group.ts';
import { idle } from './groups/idle.ts';
import { ioThreadsGroup } from './groups/io-threads.ts';
import { json } from './groups/json.ts';
import { large } from './groups/large.ts';
import { largeCommands } from './groups/large-commands.ts';
import { largeShard } from './groups/large-shard.ts';
import { loginStorms } from './groups/login-storms.ts';
import { memory } from './groups/memory.ts';
import { migration } from './groups/migration.ts';
import { profile } from './groups/profile.ts';
import { pubsub } from './groups/pubsub.ts';
import { replica } from './groups/replica.ts';
import { returning } from './groups/returning.ts';
import { scaling } from './groups/scaling.ts';
import { search } from './groups/search.ts';
import { snapshots } from './groups/snapshots.ts';
import { soak } from './groups/soak.ts';
import { stalls } from './groups/stalls.ts';
import { throughput } from './groups/throughput.ts';
import { tiering } from './groups/tiering.ts';
import { tls } from './groups/tls.ts';
import { describePinning, pinServers, CPU_COUNT } from './measure/cpus.ts';
import { select } from './selection.ts';
import { buildBaseline, commitOf } from './servers/baseline.ts';
import { type Program, versionOf } from './servers/peers.ts';
import { createScratchFolder } from './servers/scratch-folder.ts';

const GROUPS: readonly Group[] = [
  defaultShard,
  throughput,
  durable,
  delays,
  blocking,
  replica,
  forwarding,
  pubsub,
  json,
  idle,
  connectionStorms,
  loginStorms,
  tls,
  ioThreadsGroup,
  memory,
  scaling,
  stalls,
  large,
  largeCommands,
  largeShard,
  addressUnits,
  tiering,
  snapshots,
  returning,
  backups,
  archive,
  capture,
  follow,
  migration,
  search,
  profile,
  failover,
  soak,
];
const COMPARING_GROUPS = GROUPS.filter(({ comparesBuilds }) => comparesBuilds);
const PEERS: readonly Program[] = ['redis-server', 'valkey-server'];

const HELP = `npm run bench [-- OPTIONS CASE…]
  CASE             GROUP:CASE or a prefix, such as throughput:get or memory (default: each group's default cases)
  --against COMMIT also run that commit's members, twice for a control (${namesOf(COMPARING_GROUPS)})
  --full           include the non-default cases (all commands × pipelines × sizes × connections)
  --rounds N       runs of each case; the median is reported (default 3; 19 with --against)
  --seconds N      duration of a run (default 2; 0.6 with --against)
  --warm-up N      duration of the discarded first run (default: that of a run; 8 with --against)
  --minutes N      duration of a soak run (default 1)
  --scale F        multiplier for key and item counts (default 1)
  --unpinned       let the servers and the load generator share all CPUs
  --directory DIR  folder for the servers' files (default: the system's temporary folder)
  --list           list the cases
`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    against: { type: 'string' },
    full: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
    list: { type: 'boolean', default: false },
    rounds: { type: 'string' },
    seconds: { type: 'string' },
    'warm-up': { type: 'string' },
    minutes: { type: 'string', default: '1' },
    scale: { type: 'string', default: '1' },
    directory: { type: 'string', default: tmpdir() },
    unpinned: { type: 'boolean', default: false },
  },
});

/** Describes the settings, versions and machine of this run. */
function describeRun({ rounds, seconds, scale }: Settings, peers: readonly Program[]): string {
  const versions = PEERS.map((peer) => {
    return peers.includes(peer) ? `${peer} ${versionOf(peer)}` : `no ${peer} on this machine`;
  });
  const machine = `${CPU_COUNT} × ${cpus()[0]?.model.trim() ?? 'CPU'}, ${describePinning()}`;
  const size = scale === 1 ? '' : ` Item counts are scaled by ${scale}.`;
  return `Medians of ${rounds} rounds of ${seconds} s. Node ${process.versions.node}, ${versions.join(', ')}; ${machine}.${size}`;
}

function namesOf(groups: readonly Group[]): string {
  return groups.map(({ name }) => name).join(', ');
}

function minutes(sinceMs: number): string {
  return `${((performance.now() - sinceMs) / 60_000).toFixed(1)} min`;
}

/** Returns the selected cases. If a selector matches nothing, prints the available cases and returns null. */
function chosenCases(): Map<Group, string[]> | null {
  const groups = values.against === undefined ? GROUPS : COMPARING_GROUPS;
  try {
    return select(groups, positionals, values.full);
  } catch (error) {
    if (groups !== GROUPS) process.stderr.write(`--against supports ${namesOf(groups)}\n`);
    process.stderr.write(`${(error as Error).message}\n`);
    process.exitCode = 2;
    return null;
  }
}

async function main(): Promise<void> {
  if (values.help) {
    process.stdout.write(HELP);
    return;
  }
  const chosen = chosenCases();
  if (chosen === null) return;
  if (values.list) {
    for (const [{ name }, cases] of chosen) {
      process.stdout.write(`${cases.map((one) => `${name}:${one}`).join('\n')}\n`);
    }
    return;
  }
  const commit = values.against === undefined ? undefined : commitOf(values.against);
  if (commit === null) {
    process.stderr.write(`--against: ${values.against} is not a commit of this repository\n`);
    process.exitCode = 2;
    return;
  }
  // A small difference between builds shows only in many short rounds. Code that runs once per commit warms up slowly.
  const isPaired = commit !== undefined;
  const seconds = Number(values.seconds ?? (isPaired ? 0.6 : 2));
  const settings: Settings = {
    rounds: Number(values.rounds ?? (isPaired ? 19 : 3)),
    seconds,
    warmUpSeconds: Number(values['warm-up'] ?? (isPaired ? 8 : seconds)),
    minutes: Number(values.minutes),
    scale: Number(values.scale),
  };
  const peers = PEERS.filter((peer) => versionOf(peer) !== null);
  for (const missing of PEERS.filter((peer) => !peers.includes(peer))) {
    process.stderr.write(
      `${missing} is not installed, so its columns are omitted; run bin/setup --bench\n`,
    );
  }
  const directory = createScratchFolder(values.directory);
  const baseline = commit === undefined ? null : buildBaseline(commit, resolve(directory, commit));
  if (!values.unpinned) pinServers();
  process.stdout.write(`${describeRun(settings, peers)}\n`);
  const startMs = performance.now();
  for (const [group, cases] of chosen) {
    const groupStartMs = performance.now();
    const own = join(directory, group.name);
    try {
      const text = await group.run({ settings, cases, directory: own, peers, baseline });
      process.stdout.write(`\n## ${group.name}\n\n${text}\n`);
    } catch (error) {
      // Continue with the remaining groups.
      process.stderr.write(`${group.name} failed: ${(error as Error).stack ?? String(error)}\n`);
      process.exitCode = 1;
    }
    process.stderr.write(`${group.name}: ${minutes(groupStartMs)}\n`);
    // The disk may be too small for the files of several groups.
    rmSync(own, { recursive: true, force: true });
  }
  process.stderr.write(`all: ${minutes(startMs)}\n`);
}

await main();
