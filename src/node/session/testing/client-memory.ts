/** Sets up hosts whose client memory is short. */
import { type TestClient, TestHost } from './host.ts';

const KIB = 1024;

/** Buffers may take 800 KiB, and grow by 200 KiB while no commands run. */
export function smallHost(...users: ConstructorParameters<typeof TestHost>): TestHost {
  const host = new TestHost(...users);
  host.serving.budget = {
    ...host.serving.budget,
    clientBytes: 1600 * KIB,
    replyBytes: 400 * KIB,
  };
  host.serving.clientMemory.refresh();
  return host;
}

/** A client whose socket holds this much unsent output. */
export function slowReader(host: TestHost, bytes: number): TestClient {
  const client = host.connect();
  client.connection.bufferedBytes = bytes;
  client.session.memory.update();
  return client;
}

export function pass(host: TestHost, durationMs: number, step?: () => void): void {
  for (let left = durationMs; left > 0; left -= 10) {
    step?.();
    host.nowMs += 10;
    host.member.tick();
    host.turn();
  }
}
