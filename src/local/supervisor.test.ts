import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { type ProcessEvent, type ProcessOptions, SupervisedProcess } from './supervisor.ts';

let directory: string;
let started: SupervisedProcess[] = [];

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'holdfast-supervisor-'));
});

afterEach(async () => {
  await Promise.all(started.map((process) => process.stop(0)));
  started = [];
  rmSync(directory, { recursive: true, force: true });
});

interface Watched {
  readonly process: SupervisedProcess;
  readonly events: ProcessEvent[];
  /** Resolves with the first event, now or later, that satisfies `condition`. */
  readonly until: (condition: (event: ProcessEvent) => boolean) => Promise<ProcessEvent>;
}

function supervise(script: string, overrides: Partial<ProcessOptions> = {}): Watched {
  const events: ProcessEvent[] = [];
  let changed = (): void => {};
  const watched = new SupervisedProcess({
    name: 'child',
    command: process.execPath,
    args: ['-e', script],
    logFile: join(directory, 'member', 'node.log'),
    onEvent: (event) => {
      events.push(event);
      changed();
    },
    ...overrides,
  });
  started.push(watched);
  return {
    process: watched,
    events,
    async until(condition) {
      for (;;) {
        const found = events.find(condition);
        if (found !== undefined) return found;
        await new Promise<void>((resolve) => {
          changed = resolve;
        });
      }
    },
  };
}

const exits = (events: readonly ProcessEvent[]): number =>
  events.filter((event) => event.type === 'exited').length;
const STAY = 'setInterval(() => {}, 1000)';

test('a killed process is restarted', async () => {
  const { process: member, events, until } = supervise(STAY);
  member.start();
  const first = member.pid;
  expect(member.kill('SIGKILL')).toBe(true);
  await until((event) => event.type === 'started' && event.pid !== first);
  expect(events[1]).toMatchObject({ type: 'exited', signal: 'SIGKILL', restartInMs: 100 });
  expect(member.restarts).toBe(1);
});

test('a process that keeps exiting is restarted with increasing delays', async () => {
  const {
    process: member,
    events,
    until,
  } = supervise('process.exit(3)', {
    firstRestartMs: 1,
    longestRestartMs: 4,
  });
  member.start();
  await until(() => exits(events) >= 4);
  const waits = events.flatMap((event) => (event.type === 'exited' ? [event.restartInMs] : []));
  expect(waits.slice(0, 4)).toEqual([1, 2, 4, 4]);
  expect(events[1]).toMatchObject({ code: 3 });
});

test('the restart delay is reset after a healthy run', async () => {
  const {
    process: member,
    events,
    until,
  } = supervise('process.exit(3)', {
    firstRestartMs: 1,
    healthyAfterMs: 0,
  });
  member.start();
  await until(() => exits(events) >= 3);
  const waits = events.flatMap((event) => (event.type === 'exited' ? [event.restartInMs] : []));
  expect(waits.slice(0, 3)).toEqual([1, 1, 1]);
});

test('stop sends SIGTERM, then SIGKILL, and does not restart the process', async () => {
  const ready = join(directory, 'ready');
  const deaf = `process.on('SIGTERM', () => {}); require('fs').writeFileSync(${JSON.stringify(ready)}, ''); ${STAY}`;
  const { process: member, events, until } = supervise(deaf);
  member.start();
  await eventually('the ready file', 60_000, () => readFileSync(ready), 5);
  await member.stop(50);
  const last = await until((event) => event.type === 'exited');
  expect(last).toMatchObject({ signal: 'SIGKILL', restartInMs: null });
  expect(member.pid).toBeNull();
  expect(exits(events)).toBe(1);
});

test("a process's output is appended to its log", async () => {
  const {
    process: member,
    events,
    until,
  } = supervise(`console.log('hello')`, {
    firstRestartMs: 1,
  });
  member.start();
  await until(() => exits(events) >= 2);
  await member.stop();
  const lines = readFileSync(join(directory, 'member', 'node.log'), 'utf8')
    .trim()
    .split('\n');
  expect(lines.length).toBeGreaterThanOrEqual(2);
  expect(new Set(lines)).toEqual(new Set(['hello']));
});

test('a program that does not exist is reported, not thrown', async () => {
  const { process: member, until } = supervise('', { command: '/no/such/program' });
  member.start();
  expect(await until((event) => event.type === 'exited')).toMatchObject({ code: null });
});

test('a member stops when its supervisor is killed', async () => {
  const preload = join(import.meta.dirname, 'exit-with-parent.ts');
  const script = join(directory, 'supervisor.mjs');
  writeFileSync(
    script,
    `import { spawn } from 'node:child_process';
     const args = ['--import', ${JSON.stringify(preload)}, '-e', ${JSON.stringify(STAY)}];
     const child = spawn(process.execPath, args, { stdio: ['pipe', 'inherit', 'inherit'] });
     console.log(child.pid);
     ${STAY}`,
  );
  const supervisor = spawn(process.execPath, [script], { stdio: ['ignore', 'pipe', 'inherit'] });
  const [line] = (await once(createInterface({ input: supervisor.stdout }), 'line')) as [string];
  const pid = Number(line);
  expect(isAlive(pid)).toBe(true);
  supervisor.kill('SIGKILL');
  await eventually('the child process', 60_000, () => !isAlive(pid) || undefined, 5);
});

test('a stuck child is killed when the supervisor exits without stopping it', async () => {
  const options = {
    name: 'stuck',
    command: process.execPath,
    args: ['-e', 'for (const end = Date.now() + 120_000; Date.now() < end; );'],
    logFile: join(directory, 'node.log'),
  };
  const script = `
    const { SupervisedProcess } = await import(${JSON.stringify(import.meta.resolve('./supervisor.ts'))});
    const child = new SupervisedProcess(${JSON.stringify(options)});
    child.start();
    process.stdout.write(child.pid + '\\n', () => process.exit(130));`;
  const supervisor = spawn(process.execPath, ['--input-type=module', '-e', script], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [line] = (await once(createInterface({ input: supervisor.stdout }), 'line')) as [string];
  expect(Number(line)).toBeGreaterThan(0);
  await eventually('the child process', 60_000, () => !isAlive(Number(line)) || undefined, 5);
});

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
