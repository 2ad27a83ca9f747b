/**
 * Provides the protocol of client processes that connect before the measurement starts. Such a process prints `ready`
 * once connected, starts on any input on stdin, and prints {@link Observed} as JSON.
 */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { dial, type Dialling } from '#bench/servers/dial.ts';
import type { Observed } from './measurement.ts';

/** Resolves once connected. A connection that fails ends the process. */
export function open(
  port: number,
  dialling: Omit<Dialling, 'ready'>,
  caFile?: string,
): Promise<Socket> {
  return new Promise((resolve) => {
    const socket = dial({ port, caFile }, { ...dialling, ready: () => resolve(socket) });
    socket.on('error', (error) => fail(error.message));
  });
}

export function fail(reason: string): never {
  process.stderr.write(`${reason}\n`);
  process.exit(1);
}

/** Reports that all clients are connected, and resolves when the load should start. */
export async function awaitStart(): Promise<void> {
  process.stdout.write('ready\n');
  await once(process.stdin, 'data');
}

export function report(observed: Observed): void {
  process.stdout.write(`${JSON.stringify(observed)}\n`, () => process.exit(0));
}
