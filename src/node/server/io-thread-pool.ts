/** Decides how many I/O threads a data member gets, from its options, CPUs and memory. */
import { availableParallelism } from 'node:os';
import type { Logger } from 'pino';
import { affordableIoThreads } from '#protocol/config/budget.ts';
import type { Options } from '#protocol/config/options.ts';
import type { Transport } from '#node/io/transport.ts';
import { IoThreadPool, ioThreadSettings } from '#node/net/io-threads/pool.ts';
import type { TlsFiles } from '#node/net/tls-files.ts';

/** Returns null if the command thread handles all sockets. */
export function createIoThreadPool(
  options: Options,
  transport: Transport,
  tls: TlsFiles | null,
  logger: Logger,
): IoThreadPool | null {
  const { ioThreads, clientAuth } = options;
  const wanted = ioThreadSettings(ioThreads, availableParallelism());
  if (wanted === null) return null;
  const onDied = (reason: string): void =>
    logger.error({ reason }, 'an I/O thread died; its clients were disconnected');
  const count = ioThreads > 0 ? wanted.count : Math.min(wanted.count, affordableIoThreads(options));
  if (count === 0) return null;
  return new IoThreadPool({ ...wanted, count, transport, tls, clientAuth, onDied });
}
