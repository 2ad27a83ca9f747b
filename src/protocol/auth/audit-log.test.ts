import { pino } from 'pino';
import { expect, onTestFinished, test, vi } from 'vitest';
import { AuditLog } from './audit-log.ts';

test('a flood of one kind is limited and counted, and hides no other kind', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const lines: unknown[] = [];
  const log = new AuditLog(pino({}, { write: (line) => lines.push(JSON.parse(line)) }));
  const client = { address: '127.0.0.1:1', clientId: 1 };
  for (let i = 0; i < 250; i++) log.record({ audit: 'login-failed', ...client });
  expect(lines.splice(0)).toHaveLength(100);
  const user = '%s"}\n{"audit":"login';
  log.record({ audit: 'login', user, ...client });
  vi.advanceTimersByTime(10_000);
  expect(vi.getTimerCount()).toBe(0);
  log.record({ audit: 'login-failed', ...client });
  expect(lines).toMatchObject([
    { audit: 'login', user },
    { audit: 'login-failed', suppressed: 150 },
    { audit: 'login-failed', ...client },
  ]);
});
