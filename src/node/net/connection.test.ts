/** Tests the timeout of a closing connection, on a stream whose output the test drains. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Stream } from '#node/io/transport.ts';
import { CLOSE_STALL_MS, Connection } from './connection.ts';

test('a closing connection is destroyed one close timeout after its last progress', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const endpoint = { host: '127.0.0.1', port: 1 };
  const stream = {
    remote: endpoint,
    local: endpoint,
    pendingBytes: 100,
    resume: () => undefined,
    afterSent: () => undefined,
    end: () => undefined,
    destroy: vi.fn<() => void>(),
  } satisfies Partial<Stream>;
  new Connection({
    stream: stream as unknown as Stream,
    id: 1,
    tls: false,
    listener: 'client',
    stats: { inputBytes: 0, outputBytes: 0 },
    closeTimeoutMs: CLOSE_STALL_MS,
  }).close();
  vi.advanceTimersByTime(1500);
  stream.pendingBytes--;
  vi.advanceTimersByTime(CLOSE_STALL_MS);
  expect(stream.destroy).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1000);
  expect(stream.destroy).toHaveBeenCalledOnce();
});
