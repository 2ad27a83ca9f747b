/**
 * Encodes the first frame of a client connection that one member proxies to another. It identifies the client and the
 * member that should serve it. It is JSON, like the handshake between members (`hello.ts`). The receiver trusts it,
 * because it arrives on the peer port, where the sender's TLS certificate proves that it is a member of the cluster.
 */
import { text, utf8 } from '#base/bytes.ts';

/** The client's connection at the proxying member. */
export interface Origin {
  /** The memberId of the proxying member. */
  readonly from: string;
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly tls: boolean;
  readonly listener: string;
}

export interface Introduction extends Origin {
  /** The memberId of the member that should serve the client. An address may lead to a different member. */
  readonly to: string;
  /** The client's session state, which only the shard layer interprets. */
  readonly profile: unknown;
}

export function encodeIntroduction(introduction: Introduction): Uint8Array {
  return utf8(JSON.stringify(introduction));
}

/** Returns null if `bytes` are not a valid introduction. */
export function decodeIntroduction(bytes: Uint8Array): Introduction | null {
  let decoded: unknown;
  try {
    decoded = JSON.parse(text(bytes));
  } catch {
    return null;
  }
  if (typeof decoded !== 'object' || decoded === null) return null;
  const fields = decoded as Partial<Record<string, unknown>>;
  const { from, to, remoteAddress, localAddress, tls, listener, profile } = fields;
  if (typeof from !== 'string' || typeof to !== 'string' || typeof tls !== 'boolean') return null;
  if (typeof remoteAddress !== 'string' || typeof localAddress !== 'string') return null;
  if (typeof listener !== 'string') return null;
  return { from, to, remoteAddress, localAddress, tls, listener, profile };
}
