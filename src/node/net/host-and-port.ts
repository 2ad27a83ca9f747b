/** Formats a socket address as Redis does: `10.0.0.7:6379`, `[fd00::7]:6379`. */
import type { Endpoint } from '#node/io/transport.ts';

/** The prefix with which a dual-stack socket reports an IPv4 peer. */
const MAPPED_IPV4 = /^::ffff:(?=\d+\.)/i;

export function hostAndPort({ host, port }: Endpoint): string {
  const address = host.replace(MAPPED_IPV4, '');
  return `${address.includes(':') ? `[${address}]` : address}:${port}`;
}
