/** Checks the models of the Go checker with small histories whose decision is known. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildGoPrograms } from '../builds.ts';
import { History } from './history.ts';

/** An operation starts after the previous one has ended. A null result is a missing reply. */
type Step = [name: string, args: number[], result: number[] | null];

const LEGAL: Record<string, Step[]> = {
  'a swap': [
    ['register.swap', [1], []],
    ['register.swap', [2], [1]],
    ['register.read', [], [2]],
  ],
  'an unanswered write that never runs': [
    ['register.write', [1], null],
    ['register.read', [], []],
  ],
  'an unanswered write that runs late': [
    ['register.write', [1], null],
    ['register.write', [2], []],
    ['register.read', [], [1]],
  ],
  'a refused transfer': [
    ['bank.transfer', [0, 1, 40, -50], [-40, 40]],
    ['bank.transfer', [0, 2, 40, -50], []],
    ['bank.read', [], [-40, 40, 0, 0]],
  ],
  'a queue': [
    ['queue.pop', [], []],
    ['queue.push', [1], [1]],
    ['queue.push', [2], [2]],
    ['queue.pop', [], [1]],
    ['queue.read', [], [2]],
  ],
  'a stream': [
    ['stream.add', [7], [1]],
    ['stream.deliver', [], [7]],
    ['stream.deliver', [], []],
    ['stream.read', [], [1, 7]],
  ],
  'a repeated deletion': [
    ['stream.add', [7], [1]],
    ['keys.delete', [], null],
    ['keys.delete', [], []],
    ['keys.read', [], [0]],
  ],
};
const ILLEGAL: Record<string, Step[]> = {
  'a lost write': [
    ['register.write', [1], []],
    ['register.read', [], []],
  ],
  'a stale read': [
    ['register.write', [1], []],
    ['register.write', [2], []],
    ['register.read', [], [1]],
  ],
  'a visible write that is undone': [
    ['register.write', [1], null],
    ['register.read', [], [1]],
    ['register.read', [], []],
  ],
  'half of a transfer': [
    ['bank.transfer', [0, 1, 5], null],
    ['bank.read', [], [-5, 0, 0, 0]],
  ],
  'a repeated push': [
    ['queue.push', [1], null],
    ['queue.read', [], [1, 1]],
  ],
  'a pop out of order': [
    ['queue.push', [1], [1]],
    ['queue.push', [2], [2]],
    ['queue.pop', [], [2]],
  ],
  'a repeated delivery': [
    ['stream.add', [7], [1]],
    ['stream.deliver', [], [7]],
    ['stream.deliver', [], [7]],
  ],
  'a swap that misses a write': [
    ['register.write', [1], []],
    ['register.swap', [2], []],
  ],
  'a value that no client wrote': [['register.read', [], [-1]]],
  'a lost transfer': [
    ['bank.transfer', [0, 1, 5], [-5, 5]],
    ['bank.read', [], [0, 0, 0, 0]],
  ],
  'a transfer that runs twice': [
    ['bank.transfer', [0, 1, 5], null],
    ['bank.read', [], [-10, 10, 0, 0]],
  ],
  'a transfer below the lowest balance': [['bank.transfer', [0, 1, 60, -50], [-60, 60]]],
  'a transfer that is refused without a reason': [['bank.transfer', [0, 1, 50, -50], []]],
  'an element that is popped twice': [
    ['queue.push', [1], [1]],
    ['queue.pop', [], [1]],
    ['queue.pop', [], [1]],
  ],
  'two elements that one unanswered pop takes': [
    ['queue.push', [1], [1]],
    ['queue.push', [2], [2]],
    ['queue.pop', [], null],
    ['queue.read', [], []],
  ],
  'a skipped entry': [
    ['stream.add', [7], [1]],
    ['stream.add', [8], [2]],
    ['stream.deliver', [], [8]],
  ],
  'a lost pending entry': [
    ['stream.add', [7], [1]],
    ['stream.deliver', [], [7]],
    ['stream.read', [], [0, 7]],
  ],
  'a lost deletion': [
    ['register.write', [1], []],
    ['keys.delete', [], []],
    ['keys.read', [], [1]],
  ],
};

test.runIf(spawnSync('go', ['version']).status === 0)(
  'Porcupine rejects exactly the illegal histories',
  { timeout: 300_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'holdfast-history-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const history = new History(join(folder, 'history'));
    for (const [object, steps] of Object.entries({ ...LEGAL, ...ILLEGAL })) {
      for (const [at, [name, args, result]] of steps.entries()) {
        history.add({ object, client: at, name, args, result, startUs: 2 * at, endUs: 2 * at + 1 });
      }
    }
    const decision = await history.check(buildGoPrograms(folder).checker);
    expect(decision).toMatchObject({ illegal: Object.keys(ILLEGAL), undecided: [] });
    expect(decision.picture).toContain('register.write');
  },
);
