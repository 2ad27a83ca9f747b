import { expect, test } from 'vitest';
import { TestHost } from '#node/session/testing/host.ts';

test('a document may have a third of the size of the largest reply', () => {
  const host = new TestHost();
  host.limits = { ...host.limits, replyBytes: 3000 };
  const client = host.connect();
  expect(client.send('JSON.SET', 'k', '$', `"${'x'.repeat(900)}"`)).toBe('+OK\r\n');
  expect(client.send('JSON.SET', 'k', '$', `"${'x'.repeat(1000)}"`)).toMatch(/^-LIMIT .*1000/);
  expect(client.send('JSON.STRLEN', 'k')).toBe(':900\r\n');
});
