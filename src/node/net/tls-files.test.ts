import { rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { issue, makeCa, writeTls } from './testing/certificates.ts';
import { awaitRotation } from './tls-files.ts';

test.each([
  [300, 300],
  [5000, 2000],
])(
  'if the certificate follows its key after %i ms, a starting member waits %i ms',
  async (lateMs, expectedMs) => {
    const ca = await makeCa();
    const [old, renewed] = [await issue(ca), await issue(ca)];
    const directory = writeTls({ ...old, key: renewed.key });
    onTestFinished(() => rmSync(directory, { recursive: true }));
    let nowMs = 0;
    awaitRotation(directory, (durationMs) => {
      nowMs += durationMs;
      if (nowMs >= lateMs) writeTls(renewed, directory);
    });
    expect(nowMs).toBe(expectedMs);
  },
);
