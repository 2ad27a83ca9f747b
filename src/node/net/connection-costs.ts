/** States the memory of an idle connection with its session. See docs/internals/sessions.md#client-memory. */
import type { IoPath } from '#node/io/transport.ts';

const KIB = 1024;

export function connectionBytes(path: IoPath, tls: boolean): number {
  if (!tls) return 6 * KIB;
  return path === 'native' ? 32 * KIB : 112 * KIB;
}

export function handshakeBytes(path: IoPath): number {
  return path === 'native' ? 64 * KIB : 112 * KIB;
}

/** The cost of a proxied client's stream on each of the two members. */
export const PROXY_STREAM_BYTES = 8 * KIB;
