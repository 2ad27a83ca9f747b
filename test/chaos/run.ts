/** Runs one chaos test inside the namespaces that `main.ts` created. The exit code is 0 if it passed, and else 1. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Programs } from './builds.ts';
import { Faults } from './faults.ts';
import { History, type Linearizability } from './load/history.ts';
import { Load } from './load/load.ts';
import { run } from './machine/run.ts';
import type { Options } from './options.ts';
import { rounds } from './plan.ts';
import { findLeaks } from './report/leaks.ts';
import { renderReport } from './report/report.ts';
import { Timeline } from './report/timeline.ts';
import { Holdfast } from './systems/holdfast.ts';
import { Sentinel } from './systems/sentinel.ts';
import type { System } from './systems/system.ts';

const SAMPLE_MS = 1000;

const { options, programs } = JSON.parse(process.argv[2]) as {
  options: Options;
  programs: Programs;
};
const timeline = new Timeline(console.log);
let isInterrupted = false;

async function exercise(system: System, load: Load): Promise<void> {
  timeline.log('starting the servers');
  await system.start();
  timeline.log('starting the load');
  await load.start();
  await load.untilServed();
  const hasRecovered = await injectFaults(system, load).then(() => true, fail);
  await load.stop();
  await load.audit();
  if (hasRecovered) await system.compareCopies();
}

function fail(error: Error): false {
  timeline.violation(error.message);
  return false;
}

async function injectFaults(system: System, load: Load): Promise<void> {
  const faults = new Faults(system, timeline);
  const endSeconds = timeline.seconds + options.minutes * 60;
  let longestSeconds = 0;
  for (const round of rounds(options.seed, options.faults)) {
    await faults.injectAll(round);
    const healedSeconds = timeline.seconds;
    const isLast = healedSeconds >= endSeconds || isInterrupted || timeline.violations.length > 0;
    await system.recover(isLast);
    await load.untilServed();
    const seconds = Math.round(timeline.seconds - healedSeconds);
    longestSeconds = Math.max(longestSeconds, seconds);
    timeline.log(`recovered in ${seconds} s`);
    if (isLast) break;
  }
  timeline.pass(
    `After each round of faults, the system was healthy again within ${longestSeconds} s.`,
  );
}

function judge({ objects, operations, illegal, undecided }: Linearizability): void {
  const some = (names: readonly string[]): string =>
    `${names.length} of ${objects} objects, such as ${names.slice(0, 5).join(', ')}`;
  if (illegal.length > 0)
    timeline.violation(`the history is not linearizable for ${some(illegal)}`);
  if (undecided.length > 0) timeline.violation(`Porcupine ran out of time for ${some(undecided)}`);
  if (operations > 0 && illegal.length + undecided.length === 0) {
    timeline.pass(`Porcupine found ${operations} operations on ${objects} objects linearizable.`);
  }
  for (const { name, leaks } of findLeaks(timeline.samples)) {
    if (leaks.length > 0) timeline.violation(`${name} ${leaks.join(' and ')}`);
    else timeline.pass(`The memory and the open files of ${name} did not keep growing.`);
  }
}

function commandOf(given: Options): string {
  const { seed, minutes, faults, workloads, upgrade, valkey, oneShard, bug } = given;
  const words = [
    `npm run chaos -- --seed ${seed} --minutes ${minutes}`,
    valkey ? '--valkey' : oneShard && '--one-shard',
    upgrade && '--upgrade',
    bug !== null && `--bug ${bug}`,
    `--faults ${faults.filter((kind) => kind !== 'upgrade').join(',')}`,
    `--workloads ${workloads.join(',')}`,
  ];
  return words.filter(Boolean).join(' ');
}

async function main(): Promise<void> {
  await run('ip', 'link', 'set', 'lo', 'up');
  const folder = join(options.out, 'data');
  const system = options.valkey
    ? new Sentinel(folder, timeline)
    : new Holdfast({ folder, timeline, options, programs });
  const history = new History(join(options.out, 'history.jsonl'));
  const load = new Load({ ...options, route: system.route, history, timeline });
  const sampling = setInterval(() => timeline.sample(system.processes()), SAMPLE_MS);
  await exercise(system, load).catch(fail);
  clearInterval(sampling);
  await load.stop();
  load.close();
  const linearizability = await history.check(programs.checker);
  judge(linearizability);
  const path = join(options.out, 'report.html');
  writeFileSync(
    path,
    renderReport({ title: system.title, command: commandOf(options), timeline, linearizability }),
  );
  const hasPassed = timeline.violations.length === 0;
  await system.stop(!hasPassed);
  console.log(
    `${hasPassed ? 'PASSED' : 'FAILED'}: ${timeline.faults.length} faults, seed ${options.seed}. Report: ${path}`,
  );
  process.exit(hasPassed ? 0 : 1);
}

process.stdin.resume().on('end', () => {
  isInterrupted = true;
  timeline.log('ending after this round; interrupt again to stop without a result');
});
// An explicit exit also kills the servers.
process.on('SIGTERM', () => process.exit(2));
await main();
