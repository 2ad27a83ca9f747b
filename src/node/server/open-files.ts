/** Keeps client connections from using up the file descriptors that the log, the peers and the probes need. */
import { readFileSync } from 'node:fs';

/** An idle member has about 150 open. TLS handshakes, log segments and the admin API need the rest. */
const RESERVED_FILES = 384;
const MIN_CONNECTIONS = 10;

/** Returns the process' limit of open files, or Infinity if it is unknown. */
export function openFileLimit(): number {
  try {
    const limits = readFileSync('/proc/self/limits', 'utf8');
    return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? Number.POSITIVE_INFINITY);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

/** Returns `wanted`, or fewer if the limit of open files is too low for it. */
export function affordableConnections(wanted: number, fileLimit: number): number {
  return Math.min(wanted, Math.max(MIN_CONNECTIONS, fileLimit - RESERVED_FILES));
}
