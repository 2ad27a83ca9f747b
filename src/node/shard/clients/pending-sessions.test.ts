import { expect, test } from 'vitest';
import { Session } from '#node/session/session.ts';
import { request, TestConnection, TestHost } from '#node/session/testing/host.ts';
import { PendingSessions } from './pending-sessions.ts';

const OK_BYTES = '+OK\r\n'.length;

/** Creates a session with `writes` pending replies. */
function writer(host: TestHost, id: number, writes: number): Session {
  const session = new Session(new TestConnection(id), host.serving);
  const bytes = request('SET', 'k', 'v');
  for (let i = 0; i < writes; i++) session.feed(bytes, 0, bytes.length);
  return session;
}

test.each([
  [0, 1, 2],
  [2, 1, 0],
  [1, 0, 2],
])(
  'removing sessions in the order %i, %i, %i keeps the others and their byte total',
  (...order) => {
    const host = new TestHost();
    const pending = new PendingSessions();
    const sessions = [1, 2, 3].map((writes) => writer(host, writes, writes));
    for (const session of [...sessions, ...sessions]) pending.update(session);
    const left = new Set(sessions);
    for (const at of order) {
      expect(pending.all.map(({ id }) => id).toSorted((a, b) => a - b)).toEqual(
        [...left].map(({ id }) => id),
      );
      expect(pending.bytes).toBe([...left].reduce((sum, { id }) => sum + id * OK_BYTES, 0));
      sessions[at].release(host.keyspace.openBatch);
      pending.update(sessions[at]);
      pending.delete(sessions[at]);
      left.delete(sessions[at]);
    }
    expect([pending.all, pending.bytes]).toEqual([[], 0]);
  },
);
