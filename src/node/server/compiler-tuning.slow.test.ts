/** The tuning depends on V8's flags and Node's thread names, which a new Node may change without an error. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

function inNewProcess(program: string) {
  const prelude = `import * as tuning from '${import.meta.resolve('./compiler-tuning.ts')}';`;
  const words = ['--v8-pool-size=3', '--input-type=module', '--eval', prelude + program];
  return spawnSync(process.execPath, words, { encoding: 'utf8' });
}

test('V8 knows every flag', () => {
  const { status, stdout, stderr } = inNewProcess(`
    tuning.raiseInliningLimits();
    for (let i = 0; i < 10_000; i++) tuning.optimizeEarlyIfBusy();`);
  expect({ status, stdout, stderr }).toEqual({ status: 0, stdout: '', stderr: '' });
});

test.runIf(process.platform === 'linux')(
  "only V8's background threads get a lower priority",
  () => {
    const { stdout } = inNewProcess(`
    const before = os.getPriority();
    tuning.lowerCompilerPriority();
    const after = fs.readdirSync('/proc/self/task').map((thread) => os.getPriority(Number(thread)));
    console.log(after.filter((niceness) => niceness > before).length, os.getPriority() - before);`);
    expect(stdout).toBe('3 0\n');
  },
);
