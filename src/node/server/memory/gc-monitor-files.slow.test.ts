/** The kernel maps and drops pages of program files at any time. That must not change a member's free memory. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

/** Prints the MiB of mapped files, and those that the monitor counts for them, before and after it maps ICU's data. */
const PROGRAM = `
  import { readFileSync } from 'node:fs';
  import { GcMonitor } from ${JSON.stringify(import.meta.resolve('./gc-monitor.ts'))};
  const MIB = 2 ** 20;
  process.constrainedMemory = () => 512 * MIB;
  const monitor = new GcMonitor(0, () => {});
  const status = (name) => readFileSync('/proc/self/status', 'utf8').match(name + ':\\\\s+(\\\\d+)')[1] / 1024;
  let nowMs = 0;
  function sample() {
    const own = status('RssAnon');
    monitor.check((nowMs += 1000), 0, false);
    if (Math.abs(status('RssAnon') - own) > 0.1) return sample();
    return { mapped: status('RssFile'), counted: 512 - own - monitor.freeBytes / MIB };
  }
  const before = sample();
  for (const locale of ['zh', 'ja', 'ko', 'th', 'km', 'ar', 'ru', 'hi']) {
    Array.from(new Intl.Segmenter(locale, { granularity: 'word' }).segment('中文日本語 ภาษาไทย ភាសា'));
    new Intl.Collator(locale).compare('中', '文');
    new Date().toLocaleString(locale, { timeZoneName: 'long' });
  }
  console.log(JSON.stringify([before, sample()]));`;

test.runIf(process.platform === 'linux')('program files count 16 MiB, whatever is mapped', () => {
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', PROGRAM]);
  const [before, after] = JSON.parse(String(output)) as { mapped: number; counted: number }[];
  expect(after.mapped - before.mapped).toBeGreaterThan(2);
  for (const { counted } of [before, after]) expect(Math.abs(counted - 16)).toBeLessThan(1);
});
